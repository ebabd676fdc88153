#include "cluster/rpc/tests/links_testing.h"

#include <algorithm>

#include "core/os/posix_clock.h"

namespace ottla {

void ReasonSink::write(LogLevel, std::string_view message, std::span<const LogField> fields) {
  std::string line(message);
  for (const LogField& field : fields) {
    if (field.name == "why") line += ": " + std::string(field.text);
  }
  said.push_back(line);
}

void PeerDiary::peer_opened(BrokerId peer, const Incarnation& incarnation) {
  lines.push_back("opened " + std::to_string(peer.value()) + " process " + std::to_string(incarnation.bytes[0]));
}

void PeerDiary::peer_closed(BrokerId peer, PeerLoss loss) {
  lines.push_back((loss == PeerLoss::link ? "lost the link to " : "lost the process of ") +
                  std::to_string(peer.value()));
}

void PeerDiary::peer_message(BrokerId from, PeerMessage message) {
  questions.push_back(message.question);
  if (const auto* copy = std::get_if<ReplicationMessage>(&message.what)) {
    for (const auto& partition : std::get<ReplicationBatches>(*copy).partitions) batches.push_back(partition.batches);
  }
  if (from != kNoBroker) return;
  ControllerResponse response;
  response.what = BrokerRegistered{.id = BrokerId(5), .epoch = 1};
  std::vector<PeerEnvelope> answers;
  answers.push_back({.to = from, .message = {.question = message.question, .what = std::move(response)}});
  answers_by_->send(answers);
}

size_t PeerDiary::count(std::string_view text) const {
  return static_cast<size_t>(std::count(lines.begin(), lines.end(), text));
}

LinkedNode::LinkedNode(Loop& loop, JobThreads& threads, int32_t id, uint8_t process, uint16_t port,
                       const std::function<void(PeerNode&)>& change, Duration patience)
    : id_(id), links_(Links::make(loop, threads, sink, patience)) {
  auto socket = listen_at("127.0.0.1", port, {});
  EXPECT_TRUE(socket.ok());
  port_ = local_port(*socket);
  host_ = std::make_unique<Host>(loop, handler_, threads, nullptr, sink);
  host_->connect_peers(*links_);
  host_->listen(ListenerId(0), "PEERS", std::move(*socket), {});
  PeerNode self{
      .cluster = "one", .id = BrokerId(id), .incarnation = Uuid{{process}}, .features = {}, .address = address()};
  if (change) change(self);
  links_->start(self, diary);
}

// As a process ends: its ports close first.
LinkedNode::~LinkedNode() {
  host_.reset();
  links_.reset();
}

void LinkedNode::say(int32_t to, uint64_t number, size_t size) {
  AppendEntriesRequest push;
  const std::string filling(size, 'x');
  push.batches = Bytes::copy_of(BytesView::of(filling));
  std::vector<PeerEnvelope> messages;
  messages.push_back({.to = BrokerId(to), .message = {.question = number, .what = QuorumMessage(std::move(push))}});
  links_->send(messages);
}

void LinkedNode::copy(int32_t to, uint64_t number, const std::vector<Bytes>& batches) {
  ReplicationBatches copied;
  for (const Bytes& one : batches) {
    ReplicationBatches::Partition partition;
    partition.batches = one;
    copied.partitions.push_back(std::move(partition));
  }
  std::vector<PeerEnvelope> messages;
  messages.push_back({.to = BrokerId(to), .message = {.question = number, .what = ReplicationMessage(std::move(copied))}});
  links_->send(messages);
}

bool PatientLoop::run_until(const std::function<bool()>& done, Duration limit) {
  const Instant end = monotonic_now() + limit;
  bool is_done = false;
  loop.run_until([&] {
    is_done = done();
    return is_done || monotonic_now() >= end;
  });
  return is_done;
}

}  // namespace ottla
