// One connection to another node, with Cap'n Proto's RPC on it. Two of them make a link (peer_links.h).
#pragma once

#include <capnp/rpc-twoparty.h>
#include <cluster/rpc/peer.capnp.h>
#include <kj/async.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "cluster/rpc/peer_authenticator.h"
#include "cluster/rpc/peer_stream.h"
#include "core/base/time.h"
#include "core/model/ids.h"

namespace ottla {

class PeerConnection final : private kj::TaskSet::ErrorHandler {
 public:
  // What happens on a connection. None of these may destroy one.
  class Owner {
   public:
    using OpenContext = capnp::CallContext<peer::Door::OpenParams, peer::Door::OpenResults>;
    using OpenDataContext = capnp::CallContext<peer::Door::OpenDataParams, peer::Door::OpenDataResults>;

    using EnrollContext = capnp::CallContext<peer::Door::EnrollParams, peer::Door::EnrollResults>;
    using ErrandContext = capnp::CallContext<peer::Door::ErrandParams, peer::Door::ErrandResults>;

    virtual void introduce(PeerConnection& connection, peer::Door::IntroduceResults::Builder self) = 0;
    virtual void called(PeerConnection& control, OpenContext context) = 0;
    virtual void called_for_data(PeerConnection& data, OpenDataContext context) = 0;
    virtual kj::Promise<void> called_for_id(PeerConnection& connection, EnrollContext context) = 0;
    virtual kj::Promise<void> called_for_errand(PeerConnection& connection, ErrandContext context) = 0;
    // Fails if no node may say this here.
    virtual void heard(PeerConnection& connection, uint64_t number, peer::Message::Reader said) = 0;
    // The other node has what was said, and this one has heard so after `took`.
    virtual void arrived(Duration took) = 0;
    virtual void ended(PeerConnection& connection) = 0;

   protected:
    ~Owner() = default;
  };

  PeerConnection(uint64_t number, Owner& owner, FileDescriptor socket, kj::UnixEventPort& port, PeerStream::Side side,
                 std::unique_ptr<TlsSession> tls);
  ~PeerConnection() { *place_ = nullptr; }

  [[nodiscard]] uint64_t number() const { return number_; }
  [[nodiscard]] bool has_called() { return network_.getSide() == capnp::rpc::twoparty::Side::CLIENT; }
  PeerStream& stream() { return stream_; }
  // The other node's, if this one has called.
  peer::Door::Client door();
  // What the other node calls to say something.
  peer::Ear::Client own_ear();
  // The node at the other end is known, and may send messages of that size.
  void trust(peer::Ear::Client ear, size_t message_size_max);
  using Saying = capnp::Request<peer::Ear::HearParams, peer::Ear::HearResults>;
  // A message to be filled in, for a node that is known. It may be dropped instead of sent.
  Saying begin_to_say(uint64_t number);
  // `size` is that of the message, for unanswered_size(). The message refers to the bytes in `lent`.
  void say(Saying&& saying, size_t size, std::vector<Bytes> lent);
  // Of what was said and has not arrived yet, as far as one knows.
  [[nodiscard]] size_t unanswered_size() const { return unanswered_size_; }
  void add(kj::Promise<void> task) { tasks_.add(kj::mv(task)); }

  // State that the owner keeps here.
  BrokerId peer = kNoBroker;     // at the other end, once it is known
  std::optional<NodeIdentity> pass;  // in a secure cluster: the member that the other end has proved to be
  bool is_closed = false;        // nothing that comes from it counts any more

 private:
  void taskFailed(kj::Exception&&) override {}  // the end of the connection is told by ended()

  const uint64_t number_;
  Owner& owner_;
  // Where the connection is. Calls of the other node may outlive it, and find nothing here then.
  const std::shared_ptr<PeerConnection*> place_ = std::make_shared<PeerConnection*>(this);
  PeerStream stream_;
  capnp::TwoPartyVatNetwork network_;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc_;
  kj::Maybe<peer::Ear::Client> ear_;  // of the other node
  size_t unanswered_size_ = 0;
  kj::TaskSet tasks_;  // go first: they use everything above
};

}  // namespace ottla
