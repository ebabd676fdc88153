#include "cluster/transport/rpc/peer_connection.h"

#include <capnp/message.h>
#include <kj/debug.h>

#include <utility>

#include "core/foundation/model/limits/peers.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

using ConnectionRef = std::shared_ptr<PeerConnection*>;

PeerConnection& connection_at(const ConnectionRef& connection_ref) {
  KJ_REQUIRE(*connection_ref != nullptr, "the connection has ended");
  return **connection_ref;
}

class Service final : public peer::PeerService::Server {
 public:
  Service(ConnectionRef connection_ref, PeerConnection::Owner& owner)
      : connection_ref_(std::move(connection_ref)), owner_(owner) {}

  kj::Promise<void> describe(DescribeContext context) override {
    owner_.on_describe(connection_at(connection_ref_), context.getResults());
    return kj::READY_NOW;
  }
  kj::Promise<void> open(OpenContext context) override {
    owner_.on_open(connection_at(connection_ref_), context);
    return kj::READY_NOW;
  }
  kj::Promise<void> openData(OpenDataContext context) override {
    owner_.on_open_data(connection_at(connection_ref_), context);
    return kj::READY_NOW;
  }
  kj::Promise<void> allocateId(AllocateIdContext context) override {
    return owner_.on_allocate_id(connection_at(connection_ref_), context);
  }
  kj::Promise<void> requestCertificate(RequestCertificateContext context) override {
    return owner_.on_certificate_request(connection_at(connection_ref_), context);
  }

 private:
  ConnectionRef connection_ref_;
  PeerConnection::Owner& owner_;
};

class Receiver final : public peer::MessageReceiver::Server {
 public:
  Receiver(ConnectionRef connection_ref, PeerConnection::Owner& owner)
      : connection_ref_(std::move(connection_ref)), owner_(owner) {}

  kj::Promise<void> deliver(DeliverContext context) override {
    const auto params = context.getParams();
    owner_.on_message(connection_at(connection_ref_), params.getNumber(), params.getMessage());
    return kj::READY_NOW;
  }

 private:
  ConnectionRef connection_ref_;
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

kj::Maybe<capnp::Capability::Client> service_for(PeerStream::Side side, const ConnectionRef& connection_ref,
                                                 PeerConnection::Owner& owner) {
  if (side == PeerStream::Side::caller) return nullptr;
  return capnp::Capability::Client(peer::PeerService::Client(kj::heap<Service>(connection_ref, owner)));
}

}  // namespace

PeerConnection::PeerConnection(uint64_t number, Owner& owner, FileDescriptor socket, kj::UnixEventPort& port,
                               PeerStream::Side side, std::unique_ptr<TlsSession> tls, BlockPool& blocks)
    : number_(number),
      owner_(owner),
      stream_(std::move(socket), port, side, std::move(tls), blocks, *this),
      network_(stream_, side_of(side), large_messages()),
      rpc_(network_, service_for(side, connection_ref_, owner)),
      tasks_(*this) {
  add(network_.onDisconnect().then([this] { owner_.on_closed(*this); }));
}

peer::PeerService::Client PeerConnection::service() {
  capnp::MallocMessageBuilder message;
  auto vat = message.initRoot<capnp::rpc::twoparty::VatId>();
  vat.setSide(capnp::rpc::twoparty::Side::SERVER);
  return rpc_.bootstrap(vat).castAs<peer::PeerService>();
}

peer::MessageReceiver::Client PeerConnection::own_receiver() { return kj::heap<Receiver>(connection_ref_, owner_); }

void PeerConnection::set_authenticated(peer::MessageReceiver::Client receiver, size_t message_size_max) {
  receiver_ = kj::mv(receiver);
  stream_.raise_size_limits(message_size_max);
}

PeerConnection::Delivery PeerConnection::begin_delivery(uint64_t number) {
  constexpr capnp::MessageSize kSizeHint{.wordCount = 64, .capCount = 0};
  peer::MessageReceiver::Client* const receiver =
      receiver_.map([](peer::MessageReceiver::Client& it) { return &it; }).orDefault(nullptr);
  KJ_ASSERT(receiver != nullptr);
  auto delivery = receiver->deliverRequest(kSizeHint);
  delivery.setNumber(number);
  return delivery;
}

void PeerConnection::send(Delivery&& delivery, size_t size) {
  in_flight_size_ += size;
  add(delivery.send().then([this, size, sent_at = monotonic_now()](auto&&) {
    in_flight_size_ -= size;
    owner_.on_ack(monotonic_now() - sent_at);
  }));
}

}  // namespace ottla
