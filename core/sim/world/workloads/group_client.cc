#include "core/sim/world/workloads/group_client.h"

#include <algorithm>
#include <utility>

namespace ottla::sim {

// --- HandledRecords

void HandledRecords::given(const TopicPartition& partition, std::optional<Offset> before,
                           const std::vector<int64_t>& offsets) {
  if (offsets.empty()) return;
  const Place& place = partitions_[partition];
  const std::string where = partition.text() + " of " + group_ + ": ";
  const Offset first(offsets.front());
  const auto say = [&](const char* what, Offset than) {
    invariants_.report_violation(where + what + ": a member is given " + std::to_string(first.value()) + " after " +
                    std::to_string(than.value()));
  };
  if (!before && first < place.committed) say("records come again that were committed", place.committed);
  if (!before && first > place.end) say("records are skipped that nobody has handled", place.end);
  if (before && first <= *before) say("records come again", *before);
  if (before && first > *before + 1) say("records are skipped", *before);
  if (offsets.back() - offsets.front() + 1 != static_cast<int64_t>(offsets.size())) say("records are missing", first);
}

void HandledRecords::handled(const TopicPartition& partition, Offset offset) {
  Place& place = partitions_[partition];
  if (offset >= place.end) place.ahead.insert(offset);
  while (place.ahead.erase(place.end) > 0) place.end = place.end + 1;
}

void HandledRecords::committed(const TopicPartition& partition, Offset end) {
  Place& place = partitions_[partition];
  place.committed = std::max(place.committed, end);
}

// --- GroupClient

GroupClient::GroupClient(World& world, Invariants& invariants, HandledRecords& handled, uint32_t number,
                         GroupConsumerOptions options)
    : world_(world),
      invariants_(invariants),
      handled_(handled),
      number_(number),
      options_(std::move(options)),
      prng_(world.prng().fork()),
      client_(world.add_client("group-client-" + std::to_string(number))),
      away_until_(world.clock().now() + Duration::from_ms(prng_.between(0, 1'000))),
      task_(world, prng_.fork(), Duration::from_ms(2), Duration::from_ms(40), [this] { act(); }) {
  for (const std::string& topic : options_.member.topics) client_.client().metadata().want(topic);
  client_.changed();
}

void GroupClient::act() {
  if (!live_on()) return;
  const bool has_some = std::ranges::any_of(work_, [](const auto& one) { return !one.second.in_hand.empty(); });
  if (has_some && prng_.chance(9, 10)) {
    work();
  } else {
    take();
  }
  if (!committing_ && prng_.chance(1, 5)) commit();
  client_.changed();
}

// Starts, leaves, crashes, falls silent or stays away, at random. Returns whether it can work now.
bool GroupClient::live_on() {
  const Instant now = world_.clock().now();
  if (now < away_until_ && !resting_) return false;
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
    client_.changed();
    return false;
  }
  if (consumer_->take_poll_timeout()) ++absences_;
  if (resting_ || !prng_.chance(1, 200)) return true;
  away_until_ = now + Duration::from_ms(prng_.between(0, 3'000));
  switch (prng_.below(4)) {
    case 0:  // it crashes, and the group learns of it when its session is over
      client_.client().remove(*std::exchange(consumer_, nullptr));
      break;
    case 1:
      leaving_ = true;
      consumer_->leave();
      client_.changed();
      break;
    case 2: client_.pause(options_.member.session_timeout + Duration::from_ms(prng_.between(-500, 1'000))); break;
    default: away_until_ = now + options_.poll_interval_max + Duration::from_ms(prng_.between(-500, 1'000)); break;
  }
  return false;
}

void GroupClient::take() {
  GroupConsumer::Taken taken;
  client_.client().notice_time(world_.clock().now());
  const bool any = consumer_->take(taken);
  const ConsumerError trouble = consumer_->take_error();
  if (trouble.code != ErrorCode::none && !is_retriable(trouble.code)) {
    invariants_.report_violation("a member that made no mistake is refused: " + trouble.text);
  }
  if (!any) return;
  std::vector<int64_t> offsets;
  for (const auto& [offset, number] : invariants_.saw(taken.fetched)) offsets.push_back(offset.value());
  if (!consumer_->deliver(offsets)) return;
  const TopicPartition& partition = taken.fetched.partition;
  Work& work = work_[partition];
  if (work.assignment_id != taken.assignment_id) work = Work();
  work.assignment_id = taken.assignment_id;
  handled_.given(partition, work.last, offsets);
  for (const int64_t offset : offsets) work.in_hand.emplace_back(offset);
  if (!offsets.empty()) work.last = Offset(offsets.back());
}

// Handles one record. Usually that is the next one; now and then another thread is faster with a later one.
void GroupClient::work() {
  for (auto& [partition, work] : work_) {
    if (work.in_hand.empty()) continue;
    const size_t at = prng_.chance(1, 4) ? prng_.below(work.in_hand.size()) : 0;
    const Offset offset = work.in_hand[at];
    work.in_hand.erase(work.in_hand.begin() + static_cast<std::ptrdiff_t>(at));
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
    done[partition] = {work.assignment_id, work.in_hand.empty() ? *work.last + 1 : work.in_hand.front()};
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
