#include "cluster/rpc/peer_connection.h"

#include <capnp/message.h>
#include <kj/debug.h>

#include <utility>

#include "core/model/limits.h"
#include "core/os/posix_clock.h"

namespace ottla {
namespace {

using Place = std::shared_ptr<PeerConnection*>;

PeerConnection& connection_at(const Place& place) {
  KJ_REQUIRE(*place != nullptr, "the connection has ended");
  return **place;
}

class Door final : public peer::Door::Server {
 public:
  Door(Place place, PeerConnection::Owner& owner) : place_(std::move(place)), owner_(owner) {}

  kj::Promise<void> introduce(IntroduceContext context) override {
    owner_.introduce(connection_at(place_), context.getResults());
    return kj::READY_NOW;
  }
  kj::Promise<void> open(OpenContext context) override {
    owner_.called(connection_at(place_), context);
    return kj::READY_NOW;
  }
  kj::Promise<void> openData(OpenDataContext context) override {
    owner_.called_for_data(connection_at(place_), context);
    return kj::READY_NOW;
  }
  kj::Promise<void> enroll(EnrollContext context) override {
    return owner_.called_for_id(connection_at(place_), context);
  }
  kj::Promise<void> errand(ErrandContext context) override {
    return owner_.called_for_errand(connection_at(place_), context);
  }

 private:
  Place place_;
  PeerConnection::Owner& owner_;
};

class Ear final : public peer::Ear::Server {
 public:
  Ear(Place place, PeerConnection::Owner& owner) : place_(std::move(place)), owner_(owner) {}

  kj::Promise<void> hear(HearContext context) override {
    const auto said = context.getParams();
    owner_.heard(connection_at(place_), said.getNumber(), said.getMessage());
    return kj::READY_NOW;
  }

 private:
  Place place_;
  PeerConnection::Owner& owner_;
};

// The stream has limits of its own. By default Cap'n Proto would refuse to send messages that they allow.
capnp::ReaderOptions large_messages() {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = 2 * limits::kPeerMessageSizeMax / sizeof(capnp::word);
  return options;
}

capnp::rpc::twoparty::Side side_of(PeerStream::Side side) {
  return side == PeerStream::Side::caller ? capnp::rpc::twoparty::Side::CLIENT : capnp::rpc::twoparty::Side::SERVER;
}

kj::Maybe<capnp::Capability::Client> door_for(PeerStream::Side side, const Place& place, PeerConnection::Owner& owner) {
  if (side == PeerStream::Side::caller) return nullptr;
  return capnp::Capability::Client(peer::Door::Client(kj::heap<Door>(place, owner)));
}

}  // namespace

PeerConnection::PeerConnection(uint64_t number, Owner& owner, FileDescriptor socket, kj::UnixEventPort& port,
                               PeerStream::Side side, std::unique_ptr<TlsSession> tls)
    : number_(number),
      owner_(owner),
      stream_(std::move(socket), port, side, std::move(tls)),
      network_(stream_, side_of(side), large_messages()),
      rpc_(network_, door_for(side, place_, owner)),
      tasks_(*this) {
  add(network_.onDisconnect().then([this] { owner_.ended(*this); }));
}

peer::Door::Client PeerConnection::door() {
  capnp::MallocMessageBuilder message;
  auto vat = message.initRoot<capnp::rpc::twoparty::VatId>();
  vat.setSide(capnp::rpc::twoparty::Side::SERVER);
  return rpc_.bootstrap(vat).castAs<peer::Door>();
}

peer::Ear::Client PeerConnection::own_ear() { return kj::heap<Ear>(place_, owner_); }

void PeerConnection::trust(peer::Ear::Client ear, size_t message_size_max) {
  ear_ = kj::mv(ear);
  stream_.allow(message_size_max);
}

PeerConnection::Saying PeerConnection::begin_to_say(uint64_t number) {
  constexpr capnp::MessageSize kUsual{.wordCount = 64, .capCount = 0};
  peer::Ear::Client* const ear = ear_.map([](peer::Ear::Client& it) { return &it; }).orDefault(nullptr);
  KJ_ASSERT(ear != nullptr);
  auto saying = ear->hearRequest(kUsual);
  saying.setNumber(number);
  return saying;
}

void PeerConnection::say(Saying&& saying, size_t size, std::vector<Bytes> lent) {
  stream_.lend(std::move(lent));
  unanswered_size_ += size;
  add(saying.send().then([this, size, said = monotonic_now()](auto&&) {
    unanswered_size_ -= size;
    owner_.arrived(monotonic_now() - said);
  }));
}

}  // namespace ottla
