#include "cluster/transport/rpc/tests/links_testing.h"

#include <algorithm>

#include "core/foundation/os/posix_clock.h"

namespace ottla {

void ReasonSink::write(LogLevel, std::string_view message, std::span<const LogField> fields) {
  std::string line(message);
  for (const LogField& field : fields) {
    if (field.name == "why") line += ": " + std::string(field.text);
  }
  lines.push_back(line);
}

void PeerRecorder::peer_opened(BrokerId peer, const Incarnation& incarnation) {
  lines.push_back("opened " + std::to_string(peer.value()) + " process " + std::to_string(incarnation.bytes[0]));
}

void PeerRecorder::peer_closed(BrokerId peer, PeerCloseReason loss) {
  lines.push_back((loss == PeerCloseReason::link ? "lost the link to " : "lost the process of ") +
                  std::to_string(peer.value()));
}

void PeerRecorder::peer_message(BrokerId from, PeerMessage message) {
  numbers.push_back(message.correlation_id);
  if (const auto* send_batches = std::get_if<ReplicationMessage>(&message.what)) {
    for (const auto& partition : std::get<ReplicationBatches>(*send_batches).partitions)
      batches.push_back(partition.batches);
  }
  if (from != kNoBroker) return;
  ControllerResponse response;
  response.what = BrokerRegistered{.id = BrokerId(5), .epoch = 1};
  std::vector<PeerEnvelope> responses;
  responses.push_back({.to = from, .message = {.correlation_id = message.correlation_id, .what = std::move(response)}});
  responder_->send(responses);
}

size_t PeerRecorder::count(std::string_view text) const {
  return static_cast<size_t>(std::count(lines.begin(), lines.end(), text));
}

LinkedNode::LinkedNode(Loop& loop, JobThreads& threads, int32_t id, uint8_t process, uint16_t port,
                       const std::function<void(PeerNode&)>& change, Duration timeout)
    : id_(id), links_(Links::make(loop, threads, sink, timeout)) {
  auto socket = listen_at("127.0.0.1", port, {});
  EXPECT_TRUE(socket.ok());
  port_ = local_port(*socket);
  host_ = std::make_unique<Host>(loop, handler_, threads, nullptr, sink);
  host_->connect_peers(*links_);
  host_->listen(ListenerId(0), "PEERS", std::move(*socket), {});
  PeerNode self{
      .cluster = "one", .id = BrokerId(id), .incarnation = Uuid{{process}}, .features = {}, .address = address()};
  if (change) change(self);
  links_->start(self, recorder);
}

// As a process ends: its ports close first.
LinkedNode::~LinkedNode() {
  host_.reset();
  links_.reset();
}

void LinkedNode::send(int32_t to, PeerMessage message) {
  std::vector<PeerEnvelope> messages;
  messages.push_back({.to = BrokerId(to), .message = std::move(message)});
  links_->send(messages);
}

void LinkedNode::send(int32_t to, uint64_t number, size_t size) {
  ForwardedRequest request;
  request.body = Bytes::copy_of(BytesView::of(std::string(size, 'x')));
  send(to, PeerMessage{.correlation_id = number, .what = ControllerRequest{std::move(request)}});
}

void LinkedNode::send_batches(int32_t to, uint64_t number, const std::vector<Bytes>& batches) {
  ReplicationBatches message;
  for (const Bytes& batch : batches) {
    ReplicationBatches::Partition partition;
    partition.batches = batch;
    message.partitions.push_back(std::move(partition));
  }
  send(to, PeerMessage{.correlation_id = number, .what = ReplicationMessage(std::move(message))});
}

bool TestLoop::run_until(const std::function<bool()>& done, Duration limit) {
  const Instant end = monotonic_now() + limit;
  bool is_done = false;
  loop.run_until([&] {
    is_done = done();
    return is_done || monotonic_now() >= end;
  });
  return is_done;
}

}  // namespace ottla
