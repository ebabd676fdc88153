// Any bytes that follow the connection preface of a connection between nodes: Cap'n Proto's framing, its RPC, and what
// a caller may send before it is known. The connection must end when its caller has left.
#include <capnp/message.h>
#include <kj/debug.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/peer_transport.h"
#include "cluster/transport/rpc/convert.h"
#include "cluster/transport/rpc/peer_connection.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/model/limits/peers.h"

using namespace ottla;

namespace {

// Responds as a node does, but calls nobody back.
class Callee final : public PeerConnection::Owner, private EventHandler {
 public:
  explicit Callee(Loop& loop) : loop_(loop) { loop_.add_handler(*this); }
  ~Callee() noexcept override { loop_.remove_handler(*this); }

  // Serves a caller that sends `input`, a piece in each turn, and then leaves. What it sends may depend on earlier
  // responses.
  void serve(FileDescriptor socket, const FileDescriptor& caller, BytesView input) {
    has_ended_ = false;
    caller_ = caller.number();
    rest_ = input;
    connection_ = std::make_unique<PeerConnection>(1, *this, std::move(socket), loop_.port(), PeerStream::Side::callee,
                                                   nullptr, blocks_);
    loop_.run_until([this] { return has_ended_; });
    connection_.reset();
  }

 private:
  void on_describe(PeerConnection&, peer::PeerService::DescribeResults::Builder self) override {
    write(PeerNode{.cluster = "one", .id = BrokerId(1)}, self.initNode());
  }
  void on_open(PeerConnection& control, OpenContext context) override {
    const auto params = context.getParams();
    const auto caller = read(params.getCaller());
    peer::MessageReceiver::Client receiver = params.getReceiver();
    KJ_REQUIRE(caller.has_value());
    write(*caller, context.getResults().initResponse().initNode());
    control.set_authenticated(kj::mv(receiver), limits::kPeerControlSizeMax);
    context.getResults().getResponse().initAccepted().setReceiver(control.own_receiver());
  }
  void on_open_data(PeerConnection& data, OpenDataContext context) override {
    data.set_authenticated(context.getParams().getReceiver(), limits::kPeerControlSizeMax);
    context.getResults().setReceiver(data.own_receiver());
  }
  kj::Promise<void> on_allocate_id(PeerConnection&, AllocateIdContext context) override {
    KJ_REQUIRE(read(context.getParams().getRequest()).has_value());
    return kj::READY_NOW;
  }
  kj::Promise<void> on_certificate_request(PeerConnection&, RequestCertificateContext context) override {
    write(CertificateResponse{.refusal = read(context.getParams().getRequest()).secret},
          context.getResults().initResponse());
    return kj::READY_NOW;
  }
  void on_message(PeerConnection& connection, uint64_t number, peer::Message::Reader input) override {
    const auto message = read(input);
    KJ_REQUIRE(message.has_value());
    auto delivery = connection.begin_delivery(number);
    delivery.setMessage(input);
    connection.send(kj::mv(delivery), 0);
  }
  void on_one_way_message(PeerConnection&, const Bytes& input) override { KJ_REQUIRE(read_one_way(input).has_value()); }
  void on_work(PeerConnection&) override {}
  void on_ack(Duration) override {}
  void on_closed(PeerConnection&) override { has_ended_ = true; }

  void turn(Instant now) override {
    if (caller_ >= 0) {
      const BytesView piece = rest_.first(std::min(rest_.size(), kChunkSize));
      if (!piece.empty()) (void)::send(caller_, piece.data(), piece.size(), MSG_NOSIGNAL);
      rest_ = rest_.from(piece.size());
      if (rest_.empty()) ::shutdown(std::exchange(caller_, -1), SHUT_WR);
    }
    if (connection_ == nullptr) return;
    connection_->stream().read_input();
    connection_->stream().flush(now);
  }
  [[nodiscard]] bool wants_turn() const override {
    return caller_ >= 0 || (connection_ != nullptr && connection_->stream().wants_turn());
  }
  [[nodiscard]] Instant next_deadline() const override {
    return connection_ == nullptr ? Instant::never() : connection_->stream().next_deadline();
  }

  static constexpr size_t kChunkSize = 256;

  Loop& loop_;
  BlockPool blocks_;
  int caller_ = -1;  // -1: it has left
  BytesView rest_;
  std::unique_ptr<PeerConnection> connection_;
  bool has_ended_ = false;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static Loop loop;
  static Callee callee(loop);
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) abort();
  const FileDescriptor caller(ends[0]);
  FileDescriptor callee_socket(ends[1]);
  if (::send(caller.number(), kConnectionPreface.data(), kConnectionPreface.size(), 0) < 0) abort();
  callee.serve(std::move(callee_socket), caller, {data, std::min(size, limits::kUnauthenticatedPeerSizeMax)});
  return 0;
}
