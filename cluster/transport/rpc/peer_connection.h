// One connection to another node, with Cap'n Proto's RPC on it. Two of them make a link (peer_links.h).
#pragma once

#include <capnp/rpc-twoparty.h>
#include <cluster/transport/rpc/peer.capnp.h>
#include <kj/async.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "cluster/transport/net/network_threads.h"
#include "cluster/transport/rpc/peer_authenticator.h"
#include "cluster/transport/rpc/peer_stream.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

class PeerConnection final : private kj::TaskSet::ErrorHandler, private PeerStream::Observer {
 public:
  // What happens on a connection. None of these may destroy one.
  class Owner {
   public:
    using OpenContext = capnp::CallContext<peer::PeerService::OpenParams, peer::PeerService::OpenResults>;
    using OpenDataContext = capnp::CallContext<peer::PeerService::OpenDataParams, peer::PeerService::OpenDataResults>;

    using AllocateIdContext =
        capnp::CallContext<peer::PeerService::AllocateIdParams, peer::PeerService::AllocateIdResults>;
    using RequestCertificateContext =
        capnp::CallContext<peer::PeerService::RequestCertificateParams, peer::PeerService::RequestCertificateResults>;

    virtual void on_describe(PeerConnection& connection, peer::PeerService::DescribeResults::Builder self) = 0;
    virtual void on_open(PeerConnection& control, OpenContext context) = 0;
    virtual void on_open_data(PeerConnection& data, OpenDataContext context) = 0;
    virtual kj::Promise<void> on_allocate_id(PeerConnection& connection, AllocateIdContext context) = 0;
    virtual kj::Promise<void> on_certificate_request(PeerConnection& connection, RequestCertificateContext context) = 0;
    // Fails if the connection belongs to no link.
    virtual void on_message(PeerConnection& connection, uint64_t number, peer::Message::Reader received) = 0;
    // As in PeerStream::Observer.
    virtual void on_one_way_message(PeerConnection& connection, const Bytes& received) = 0;
    virtual void on_work(PeerConnection& connection) = 0;
    // The other node has acknowledged a message, after `took`.
    virtual void on_ack(Duration took) = 0;
    virtual void on_closed(PeerConnection& connection) = 0;

   protected:
    ~Owner() = default;
  };

  PeerConnection(uint64_t number, Owner& owner, FileDescriptor socket, kj::UnixEventPort& port, PeerStream::Side side,
                 std::unique_ptr<TlsSession> tls, BlockPool& blocks);
  ~PeerConnection() { *connection_ref_ = nullptr; }

  [[nodiscard]] uint64_t number() const { return number_; }
  [[nodiscard]] bool is_outbound() { return network_.getSide() == capnp::rpc::twoparty::Side::CLIENT; }
  PeerStream& stream() { return stream_; }
  // The other node's, on an outbound connection.
  peer::PeerService::Client service();
  // What the other node calls to deliver a message.
  peer::MessageReceiver::Client own_receiver();
  // The node at the other end is authenticated, and may send messages of that size.
  void set_authenticated(peer::MessageReceiver::Client receiver, size_t message_size_max);
  using Delivery = capnp::Request<peer::MessageReceiver::DeliverParams, peer::MessageReceiver::DeliverResults>;
  // A message to be filled in, for a node that is known. It may be dropped instead of sent.
  Delivery begin_delivery(uint64_t number);
  // `size` is that of the message, for in_flight_size().
  void send(Delivery&& delivery, size_t size);
  // Returns the size of the messages that are not acknowledged yet, or that the kernel has not even accepted.
  [[nodiscard]] size_t in_flight_size() const { return std::max(in_flight_size_, stream_.unsent_size()); }
  void add(kj::Promise<void> task) { tasks_.add(kj::mv(task)); }
  // The stream may move to one of these threads, which must outlive the connection.
  void allow_offloading(NetworkThreads& threads) { offloading_.emplace(threads, stream_); }

  // State that the owner keeps here.
  BrokerId peer = kNoBroker;             // at the other end, once it is known
  std::optional<NodeIdentity> identity;  // in a secure cluster: the member that the other end has proved to be
  // The subject of the other end's certificate.
  std::string subject;
  // The channel binding of the TLS session.
  std::string channel_binding;
  bool is_closed = false;  // nothing that comes from it counts any more
  bool is_listed = false;  // among the connections with work

 private:
  void taskFailed(kj::Exception&&) override {}  // the end of the connection is reported by on_closed()
  void on_work() override { owner_.on_work(*this); }
  void on_one_way_message(const Bytes& message) override { owner_.on_one_way_message(*this, message); }

  const uint64_t number_;
  Owner& owner_;
  // Where the connection is. Calls of the other node may outlive it, and find nothing here then.
  const std::shared_ptr<PeerConnection*> connection_ref_ = std::make_shared<PeerConnection*>(this);
  PeerStream stream_;
  std::optional<NetworkThreads::Registration> offloading_;
  capnp::TwoPartyVatNetwork network_;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc_;
  // The capability through which messages are sent to the other node.
  kj::Maybe<peer::MessageReceiver::Client> receiver_;
  size_t in_flight_size_ = 0;
  kj::TaskSet tasks_;  // go first: they use everything above
};

}  // namespace ottla
