#include "core/replication/replica/replication_traffic.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/handles/replicas.h"
#include "core/foundation/model/limits/peers.h"
#include "core/foundation/model/limits/producers.h"
#include "core/foundation/model/limits/replicas.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {

namespace {

// A partition sends at most this much before the next partition gets its turn.
constexpr size_t kChunkSizeMax = 256 * limits::kKiB;
// A new high watermark waits this long for the next records, which carry it. Otherwise it would take a message for
// itself after each record of a slow producer.
constexpr Duration kHighWatermarkDelay = Duration::from_ms(5);
// After a pause, followers that catch up may get the bytes of this much time at once.
constexpr Duration kCatchUpBurst = Duration::from_ms(100);
constexpr int64_t kCatchUpRateMin = 1024;  // Kafka's setting may be 0
// The state of one more partition may come on top, and all of it may be in one message.
constexpr size_t kProducersInFlightSizeMax = limits::kPeerMessageSizeMax / 2;
static_assert(limits::kProducersMax * 256 < kProducersInFlightSizeMax, "a producer with its window has 175 bytes");

Duration time_at(int64_t rate, size_t size) {
  return TokenBucket::cost(static_cast<double>(size), static_cast<double>(std::max(rate, kCatchUpRateMin)));
}

// Kafka's throttle counts all bytes, and Ottla's only those that producers have not added meanwhile.
Duration catch_up_time(const SettingValues& node, size_t size, size_t credit = 0) {
  return std::max(time_at(node.get(settings::kReplicationCatchUpRate), size - credit),
                  time_at(node.get(settings::kLeaderReplicationThrottledRate), size));
}

// The work for one partition: to look at it, to plan a truncation, and to read or write its batches.
constexpr int64_t kStreamWork = 2;
constexpr int64_t kTruncationWork = 20;
int64_t work_for(const Bytes& batches) {
  return batches.empty() ? 0 : 10 + static_cast<int64_t>(batches.size() / (2 * limits::kKiB));
}
int64_t work_for_producers(const Bytes& producers) { return std::ssize(producers) / 100; }

// Sends the partitions of `message` in as many messages as they need, and leaves it without any.
template <class Message>
void send_in_parts(BrokerId to, Message& message, std::vector<ReplicationEnvelope>& out) {
  auto all = std::exchange(message.partitions, {});
  std::span<const typename Message::Partition> rest = all;
  do {
    const auto first = rest.first(std::min(rest.size(), limits::kReplicationPartitionsMax));
    Message part = message;
    part.partitions.assign(first.begin(), first.end());
    out.push_back({.to = to, .message = std::move(part)});
    rest = rest.subspan(first.size());
  } while (!rest.empty());
  all.clear();
  if (all.capacity() <= limits::kReplicationPartitionsMax / 10)
    message.partitions = std::move(all);  // for the next turn
}

}  // namespace

ReplicationTraffic::ReplicationTraffic(ReplicaContext& context, ReplicaTable& table, ImageApplier& applier,
                                       const SettingValues& node, const Options& options)
    : context_(context),
      table_(table),
      applier_(applier),
      node_(node),
      options_(options),
      receive_budget_(options.turn_work_max),
      collect_budget_(options.turn_work_max),
      senders_{Sender{.budget = TurnBudget(options.turn_work_max)},
               Sender{.budget = TurnBudget(options.turn_work_max)}} {}

void ReplicationTraffic::tick() {
  receive_budget_.renew();
  collect_budget_.renew();
  for (Sender& sender : senders_) sender.budget.renew();
  while (!inbox_.empty() && handle(inbox_.front().from, inbox_.front().message, inbox_.front().next))
    inbox_.pop_front();
  for (; next_report() <= context_.now; withheld_.pop_front()) {
    follower_throttle_.set_debt(Duration(), next_report());
    outbox_of(withheld_.front().leader).progress.received[static_cast<size_t>(ReplicationWindow::catching_up)] +=
        withheld_.front().size;
  }
}

Instant ReplicationTraffic::next_report() const {
  if (withheld_.empty()) return Instant::never();
  return follower_throttle_.paid_until() +
         time_at(node_.get(settings::kFollowerReplicationThrottledRate), withheld_.front().size);
}

Instant ReplicationTraffic::next_deadline() const {
  return inbox_.empty() ? std::min(send_at_, next_report()) : context_.now;
}

int64_t ReplicationTraffic::work() const {
  return receive_budget_.spent() + collect_budget_.spent() + senders_[0].budget.spent() + senders_[1].budget.spent();
}

// What waits in the inbox belongs to the old connection. Its bytes must not count in the windows of the next one.
void ReplicationTraffic::peer_closed(BrokerId peer) {
  if (!inbox_.empty()) std::erase_if(inbox_, [&](const Received& received) { return received.from == peer; });
  std::erase_if(withheld_, [&](const Withheld& withheld) { return withheld.leader == peer; });
  std::erase(to_notify_, peer);
  for (Sender& sender : senders_) std::erase(sender.followers, peer);
  peers_.erase(peer);
  context_.windows.erase(peer);
}

// --- Incoming messages

void ReplicationTraffic::receive(BrokerId from, const ReplicationMessage& message) {
  size_t next = 0;
  if (inbox_.empty() && handle(from, message, next)) return;
  inbox_.push_back({.from = from, .message = message, .next = next});
}

bool ReplicationTraffic::handle(BrokerId from, const ReplicationMessage& message, size_t& next) {
  const auto handle_partitions = [&](const auto& body) {
    if constexpr (requires { body.partitions; }) {
      for (; next < body.partitions.size() && receive_budget_.has_left(); ++next) {
        receive_budget_.spend(kStreamWork);
        handle(from, body, body.partitions[next]);
      }
      return next == body.partitions.size();
    } else {
      return true;  // the owner handles a RepairMessage
    }
  };
  // The partitions then know that their batches have arrived.
  if (const auto* progress = std::get_if<ReplicationProgress>(&message)) on_bytes_received(from, *progress);
  return std::visit(handle_partitions, message);
}

void ReplicationTraffic::handle(BrokerId from, const ReplicationRequest& request,
                                const ReplicationRequest::Partition& partition) {
  Peer& peer = outbox_of(from);
  Replica* replica = applier_.find_current({partition.stream.topic, partition.stream.index});
  if (replica != nullptr && replica->awaits_successor())
    replica->as_leader()->compare_log(from, request.broker_epoch, partition, replica->log());
  SendWindow& window = *peer.windows[static_cast<size_t>(ReplicationWindow::catching_up)].bytes;
  if (window.received() >= peer.producers_end) peer.producers_size = 0;
  const bool must_wait =
      partition.lacks_producers && peer.producers_size >= std::min(kProducersInFlightSizeMax, options_.window_size);
  if (replica == nullptr || !replica->ready() || replica->as_leader() == nullptr ||
      (must_wait && replica->log().log_start() > Offset(0))) {
    return peer.responses.partitions.push_back({.stream = partition.stream, .epoch_end = {}, .log_start = {}});
  }
  peer.responses.partitions.push_back(
      replica->as_leader()->open(from, request.broker_epoch, partition, replica->log()));
  peer.responses.partitions.back().high_watermark = replica->high_watermark();
  if (const Bytes& producers = peer.responses.partitions.back().producers; !producers.empty()) {
    receive_budget_.spend(work_for_producers(producers));
    window.on_sent(producers.size(), context_.now);
    peer.producers_size += producers.size();
    peer.producers_end = window.sent();
  }
  replica->mark_changed();
}

void ReplicationTraffic::handle(BrokerId from, const ReplicationResponse&,
                                const ReplicationResponse::Partition& partition) {
  using Verdict = ReplicationResponse::Verdict;
  if (partition.verdict == Verdict::diverged || partition.verdict == Verdict::needs_full_truncation) {
    receive_budget_.spend(kTruncationWork + work_for_producers(partition.producers));
  }
  if (!partition.producers.empty())
    outbox_of(from).progress.received[static_cast<size_t>(ReplicationWindow::catching_up)] +=
        partition.producers.size();
  if (Replica* replica = applier_.find_current({partition.stream.topic, partition.stream.index}))
    replica->on_response(from, partition);
}

// The bytes count as received even if their stream has ended, or the leader would wait for them for ever.
void ReplicationTraffic::handle(BrokerId from, const ReplicationBatches& data,
                                const ReplicationBatches::Partition& partition) {
  receive_budget_.spend(work_for(partition.batches));
  if (data.window == ReplicationWindow::catching_up && !partition.batches.empty() &&
      node_.get(settings::kFollowerReplicationThrottledRate) < INT64_MAX) {
    if (withheld_.empty()) follower_throttle_.take(Duration(), kCatchUpBurst, context_.now);
    withheld_.push_back({.leader = from, .size = partition.batches.size()});
  } else {
    outbox_of(from).progress.received[static_cast<size_t>(data.window)] += partition.batches.size();
  }
  if (Replica* replica = applier_.find_current({partition.stream.topic, partition.stream.index}))
    replica->on_batches(from, partition);
}

void ReplicationTraffic::handle(BrokerId from, const ReplicationProgress&,
                                const ReplicationProgress::Partition& partition) {
  if (Replica* replica = applier_.find_current({partition.stream.topic, partition.stream.index}))
    replica->on_progress(from, partition);
}

void ReplicationTraffic::on_bytes_received(BrokerId follower, const ReplicationProgress& progress) {
  Peer& peer = peer_of(follower);
  for (size_t i = 0; i < kReplicationWindowCount; ++i) {
    peer.windows[i].bytes->on_received(progress.received[i], context_.now);
    schedule(follower, static_cast<ReplicationWindow>(i), peer.windows[i]);
  }
}

// --- Outgoing messages

void ReplicationTraffic::changed(const Replica& replica) {
  if (replica.slot() >= queued_.size()) queued_.resize(replica.slot() + 1);
  if (std::exchange(queued_[replica.slot()], replica.number()) != replica.number())
    changed_.push_back({replica.number(), replica.slot()});
}

ReplicationTraffic::Peer& ReplicationTraffic::peer_of(BrokerId id) {
  const auto [peer, is_new] = peers_.try_emplace(id);
  if (is_new) {
    const SendWindow empty(options_.window_size);
    auto& windows = context_.windows.insert({id, {empty, empty}}).first->second;
    for (size_t i = 0; i < kReplicationWindowCount; ++i) peer->second.windows[i].bytes = &windows[i];
  }
  return peer->second;
}

ReplicationTraffic::Peer& ReplicationTraffic::outbox_of(BrokerId id) {
  Peer& peer = peer_of(id);
  if (!std::exchange(peer.is_listed, true)) to_notify_.push_back(id);
  return peer;
}

// A follower whose window is full is scheduled by its next progress.
void ReplicationTraffic::schedule(BrokerId follower, ReplicationWindow which, Window& window) {
  if (!can_send(window) || std::exchange(window.is_listed, true)) return;
  senders_[static_cast<size_t>(which)].followers.push_back(follower);
}

void ReplicationTraffic::collect_messages(Replica& replica) {
  if (!replica.ready()) return;
  if (replica.as_leader() != nullptr) {
    const auto wake = [&](BrokerId follower, ReplicationWindow which, PendingUpdate update, bool is_new) {
      Window& window = peer_of(follower).windows[static_cast<size_t>(which)];
      if (is_new) window.waiting.push_back(replica.number());
      const bool can_wait = update == PendingUpdate::high_watermark && !options_.fetch_from_follower;
      window.due = std::min(window.due, can_wait ? context_.now + kHighWatermarkDelay : context_.now);
      schedule(follower, which, window);
    };
    replica.as_leader()->wake_followers(replica.local_state(), wake);
  }
  if (replica.as_follower() == nullptr) return;
  PartitionFollower& following = *replica.as_follower();
  if (const auto progress = following.take_progress(replica.log())) {
    outbox_of(following.leader()).progress.partitions.push_back(*progress);
  }
  const StreamNumber next(last_stream_.value() + 1);
  if (auto request = following.take_request(replica.log(), next, replica.partition_epoch(), context_.now)) {
    last_stream_ = next;
    if (replica.waits_for_space()) request->leader_epoch = kNoLeaderEpoch;
    outbox_of(following.leader()).requests.partitions.push_back(*request);
  }
  replica.poll();
}

void ReplicationTraffic::drain_messages(int64_t broker_epoch, std::vector<ReplicationEnvelope>& out) {
  for (; !changed_.empty() && collect_budget_.has_left(); changed_.pop_front()) {
    collect_budget_.spend(kStreamWork);
    const auto [number, slot] = changed_.front();
    if (queued_[slot] == number) queued_[slot] = LogNumber();  // otherwise another replica has taken the slot
    if (Replica* replica = table_.find(number)) collect_messages(*replica);
  }
  send_at_ = changed_.empty() ? Instant::never() : context_.now;

  // The response that accepts a stream goes before its batches.
  for (const BrokerId id : to_notify_) {
    Peer& peer = peers_.at(id);
    peer.is_listed = false;
    peer.requests.broker_epoch = broker_epoch;
    if (!peer.requests.partitions.empty()) send_in_parts(id, peer.requests, out);
    if (!peer.responses.partitions.empty()) send_in_parts(id, peer.responses, out);
    if (!peer.progress.partitions.empty() || peer.progress.received != peer.reported_received) {
      send_in_parts(id, peer.progress, out);
      peer.reported_received = peer.progress.received;
    }
  }
  to_notify_.clear();

  for (const ReplicationWindow window : {ReplicationWindow::in_sync, ReplicationWindow::catching_up}) {
    const Sender& sender = senders_[static_cast<size_t>(window)];
    if (sender.followers.empty() && sender.throttle.paid_until() <= context_.now) continue;
    send_at_ = std::min(send_at_, serve_followers(window, out));
  }
}

// Round robin: the followers that have had no turn come first next time.
Instant ReplicationTraffic::serve_followers(ReplicationWindow which, std::vector<ReplicationEnvelope>& out) {
  Sender& sender = senders_[static_cast<size_t>(which)];
  // The bytes that are not paid for yet cost what they would at a raised rate.
  if (const Duration debt = sender.throttle.debt(context_.now); debt > Duration()) {
    const Duration cost = catch_up_time(node_, limits::kMiB);
    if (cost < sender.cost_of_mib) {
      const double share = static_cast<double>(cost.ns()) / static_cast<double>(sender.cost_of_mib.ns());
      sender.throttle.set_debt(Duration::from_ns(static_cast<int64_t>(static_cast<double>(debt.ns()) * share)),
                               context_.now);
      sender.cost_of_mib = cost;
    }
  }
  Instant next = Instant::never();
  for (size_t left = sender.followers.size(); left > 0; --left) {
    if (!may_send(sender)) return std::max(context_.now, sender.throttle.paid_until());
    const BrokerId id = sender.followers.front();
    sender.followers.pop_front();
    Window& window = peers_.at(id).windows[static_cast<size_t>(which)];
    if (window.due <= context_.now) send_batches(id, which, window, out);
    window.is_listed = false;
    schedule(id, which, window);
    if (window.is_listed) next = std::min(next, std::max(window.due, context_.now));
  }
  return std::max(next, sender.throttle.paid_until());
}

// Round robin: each queued partition sends a chunk, until the window is full or the queue is empty.
void ReplicationTraffic::send_batches(BrokerId to, ReplicationWindow which, Window& window,
                                      std::vector<ReplicationEnvelope>& out) {
  using What = PartitionLeader::Chunk::What;
  Sender& sender = senders_[static_cast<size_t>(which)];
  ReplicationBatches message{.window = which, .partitions = {}};
  size_t size = 0;
  const auto send = [&] {
    if (message.partitions.empty()) return;
    out.push_back({.to = to, .message = std::exchange(message, {.window = which, .partitions = {}})});
    size = 0;
  };
  const size_t chunk_size = std::min(kChunkSizeMax, window.bytes->size() / 4);
  while (can_send(window) && may_send(sender)) {
    const LogNumber number = window.waiting.front();
    window.waiting.pop_front();
    Replica* replica = table_.find(number);
    PartitionLeader* leader = replica == nullptr ? nullptr : replica->as_leader();
    const bool is_queued = leader != nullptr && leader->queued_in(to, which);
    // A log that is loading gives notice when it is ready, and the follower is queued again then.
    if (is_queued && !replica->ready()) leader->dequeue(to);
    PartitionLeader::Chunk chunk = is_queued && replica->ready()
                                       ? leader->next_chunk(to, replica->local_state(), replica->log(), chunk_size)
                                       : PartitionLeader::Chunk();
    sender.budget.spend(kStreamWork + work_for(chunk.next.batches));
    if (chunk.what == What::stream_end) {
      out.push_back({.to = to, .message = ReplicationResponse{.partitions = {chunk.end}}});
    }
    if (chunk.what != What::batches) continue;
    if (leader->queued_in(to, which)) window.waiting.push_back(number);
    window.bytes->on_sent(chunk.next.batches.size(), context_.now);
    if (!chunk.next.batches.empty()) leader->on_sent(to, which, window.bytes->sent());
    size += chunk.next.batches.size();
    if (which == ReplicationWindow::catching_up) {
      const size_t credit = std::min(context_.catch_up_credit, chunk.next.batches.size());
      context_.catch_up_credit -= credit;
      sender.throttle.take(catch_up_time(node_, chunk.next.batches.size(), credit), kCatchUpBurst, context_.now);
      sender.cost_of_mib = catch_up_time(node_, limits::kMiB);
      throttled_time_ = throttled_time_ + sender.throttle.debt(context_.now);
    }
    message.partitions.push_back(std::move(chunk.next));
    if (size >= chunk_size || message.partitions.size() == limits::kReplicationPartitionsMax) send();
  }
  if (window.waiting.empty()) window.due = Instant::never();
  send();
}

}  // namespace ottla
