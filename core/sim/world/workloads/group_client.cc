#include "core/sim/world/workloads/group_client.h"

#include <algorithm>
#include <utility>

namespace ottla::sim {

// --- ProcessedRecords

void ProcessedRecords::received(const TopicPartition& partition, std::optional<Offset> before,
                                const std::vector<int64_t>& offsets) {
  if (offsets.empty()) return;
  const Progress& progress = progress_[partition];
  const std::string where = partition.text() + " of " + group_ + ": ";
  const Offset first(offsets.front());
  const auto violate = [&](const char* what, Offset than) {
    invariants_.report_violation(where + what + ": a member is given " + std::to_string(first.value()) + " after " +
                                 std::to_string(than.value()));
  };
  if (!before && first < progress.committed) violate("records come again that were committed", progress.committed);
  if (!before && first > progress.end) violate("records are skipped that nobody has handled", progress.end);
  if (before && first <= *before) violate("records come again", *before);
  if (before && first > *before + 1) violate("records are skipped", *before);
  if (offsets.back() - offsets.front() + 1 != static_cast<int64_t>(offsets.size()))
    violate("records are missing", first);
}

void ProcessedRecords::handled(const TopicPartition& partition, Offset offset) {
  Progress& progress = progress_[partition];
  if (offset >= progress.end) progress.ahead.insert(offset);
  while (progress.ahead.erase(progress.end) > 0) progress.end = progress.end + 1;
}

void ProcessedRecords::committed(const TopicPartition& partition, Offset end) {
  Progress& progress = progress_[partition];
  progress.committed = std::max(progress.committed, end);
}

// --- GroupClient

GroupClient::GroupClient(World& world, Invariants& invariants, ProcessedRecords& handled, uint32_t number,
                         GroupConsumerOptions options)
    : world_(world),
      invariants_(invariants),
      handled_(handled),
      number_(number),
      options_(std::move(options)),
      prng_(world.prng().fork()),
      client_(world.add_client("group-client-" + std::to_string(number))),
      down_until_(world.clock().now() + Duration::from_ms(prng_.between(0, 1'000))),
      task_(world, prng_.fork(), Duration::from_ms(2), Duration::from_ms(40), [this] { act(); }) {
  for (const std::string& topic : options_.member.topics) client_.client().metadata().add_topic(topic);
  client_.wakeup();
}

void GroupClient::act() {
  if (!churn()) return;
  const bool has_pending = std::ranges::any_of(work_, [](const auto& entry) { return !entry.second.pending.empty(); });
  if (has_pending && prng_.chance(9, 10)) {
    work();
  } else {
    poll();
  }
  if (!committing_ && prng_.chance(1, 5)) commit();
  client_.wakeup();
}

// Starts, leaves, crashes, pauses or stops polling, at random. Returns whether it can work now.
bool GroupClient::churn() {
  const Instant now = world_.clock().now();
  if (now < down_until_ && !quiescing_) return false;
  if (leaving_) {
    if (!consumer_->has_left()) return false;
    client_.client().remove(*std::exchange(consumer_, nullptr));
    leaving_ = false;
    return false;
  }
  if (consumer_ == nullptr) {
    options_.member.id = "own-" + std::to_string(number_) + "-" + std::to_string(++processes_);
    consumer_ = &client_.client().add_consumer(options_);
    committing_ = false;
    work_.clear();
    client_.wakeup();
    return false;
  }
  if (consumer_->take_poll_timeout()) ++departures_;
  if (quiescing_ || !prng_.chance(1, 200)) return true;
  down_until_ = now + Duration::from_ms(prng_.between(0, 3'000));
  switch (prng_.below(4)) {
    case 0:  // it crashes, and the group learns of it when its session times out
      client_.client().remove(*std::exchange(consumer_, nullptr));
      break;
    case 1:
      leaving_ = true;
      consumer_->leave();
      client_.wakeup();
      break;
    case 2: client_.pause(options_.member.session_timeout + Duration::from_ms(prng_.between(-500, 1'000))); break;
    default: down_until_ = now + options_.poll_interval_max + Duration::from_ms(prng_.between(-500, 1'000)); break;
  }
  return false;
}

void GroupClient::poll() {
  GroupConsumer::PollResult taken;
  client_.client().update_time(world_.clock().now());
  const bool any = consumer_->poll(taken);
  const ConsumerError failure = consumer_->take_error();
  if (failure.code != ErrorCode::none && !is_retriable(failure.code)) {
    invariants_.report_violation("a member that made no mistake is refused: " + failure.text);
  }
  if (!any) return;
  std::vector<int64_t> offsets;
  for (const auto& [offset, number] : invariants_.observe(taken.fetched)) offsets.push_back(offset.value());
  if (!consumer_->deliver(offsets)) return;
  const TopicPartition& partition = taken.fetched.partition;
  PartitionWork& work = work_[partition];
  if (work.assignment_id != taken.assignment_id) work = PartitionWork();
  work.assignment_id = taken.assignment_id;
  handled_.received(partition, work.last, offsets);
  for (const int64_t offset : offsets) work.pending.emplace_back(offset);
  if (!offsets.empty()) work.last = Offset(offsets.back());
}

// Handles one record. Usually that is the next one; now and then another thread is faster with a later one.
void GroupClient::work() {
  for (auto& [partition, work] : work_) {
    if (work.pending.empty()) continue;
    const size_t at = prng_.chance(1, 4) ? prng_.below(work.pending.size()) : 0;
    const Offset offset = work.pending[at];
    work.pending.erase(work.pending.begin() + static_cast<std::ptrdiff_t>(at));
    handled_.handled(partition, offset);
    consumer_->ack(partition, offset);
  }
}

void GroupClient::commit() {
  struct Done {
    uint64_t assignment_id;
    Offset end;
  };
  std::map<TopicPartition, Done> done;
  for (const auto& [partition, work] : work_) {
    if (!work.last || !consumer_->holds(partition, work.assignment_id)) continue;
    done[partition] = {work.assignment_id, work.pending.empty() ? *work.last + 1 : work.pending.front()};
  }
  committing_ = true;
  consumer_->commit(Duration::from_s(10), [this, done, process = processes_](ErrorCode error) {
    if (process != processes_ || consumer_ == nullptr) return;
    committing_ = false;
    if (error != ErrorCode::none) return;
    ++operations_;
    for (const auto& [partition, some] : done) {
      if (consumer_->holds(partition, some.assignment_id)) handled_.committed(partition, some.end);
    }
  });
}

}  // namespace ottla::sim
