#include "core/broker/partitions/coordinator_shards.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

// Whether the coordinator will serve soon, because its log is being recovered or read, or it has not yet learned that
// it leads.
bool will_load(const CoordinatorRuntime& runtime) {
  return runtime.state() == CoordinatorRuntime::State::loading || runtime.state() == CoordinatorRuntime::State::idle;
}

}  // namespace

// The hash is the absolute value of Java's String.hashCode() of the key in UTF-16. As in Kafka's Utils.abs(), -2^31
// counts as 0.
PartitionIndex coordinating_partition(std::string_view key, size_t partition_count) {
  uint32_t hash = 0;
  for (size_t at = 0; at < key.size();) {
    const auto byte = [&](size_t i) { return i < key.size() ? static_cast<uint8_t>(key[i]) : uint8_t{0}; };
    const uint8_t first = byte(at);
    const size_t size = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    uint32_t code = size == 1 ? first : first & (0x7fU >> size);
    for (size_t i = 1; i < size; ++i) code = code << 6 | (byte(at + i) & 0x3fU);
    at += size;
    if (code < 0x10000) {
      hash = hash * 31 + code;
    } else {
      hash = hash * 31 + (0xd800 + ((code - 0x10000) >> 10));
      hash = hash * 31 + (0xdc00 + ((code - 0x10000) & 0x3ff));
    }
  }
  const uint32_t absolute = (hash > INT32_MAX ? 0 - hash : hash) & INT32_MAX;
  return PartitionIndex(static_cast<int32_t>(absolute % partition_count));
}

CoordinatorShards::CoordinatorShards(const Options& options, Instant now, Timestamp wall)
    : options_(options), budget_(options.turn_work_max), image_(MetadataImage::empty()), now_(now), wall_(wall) {}

CoordinatorShards::~CoordinatorShards() { stop(); }

// --- Metadata changes

void CoordinatorShards::apply(const ImagePtr& image, const MetadataDelta& delta) {
  image_ = image;
  drop_gone();
  const bool changed = std::any_of(delta.topics().begin(), delta.topics().end(), [&](const TopicChange& change) {
    return change.after != nullptr && change.after->name == options_.topic;
  });
  if (!changed) return;
  const TopicImage& topic = *image->find_topic(options_.topic);
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const PartitionIndex index(static_cast<int32_t>(i));
    // Looking the replica up also applies the newest metadata image to it, so that its coordinator learns of a new
    // leader at once.
    const bool has_left = shards_.contains(index) && options_.replicas->find(topic, index) == nullptr;
    if (topic.partitions[i].leader != options_.self) {
      // This broker no longer leads, so the requests that wait for its coordinator must be rejected now. If they ran
      // when it leads again, an old offset commit would overwrite those that the client has made at the other leader.
      load_ended_ |= shards_.contains(index);
      if (has_left && find_shard(index) != nullptr) shards_.extract(index).mapped().runtime.reset();
    } else if (!is_empty(topic, index)) {
      (void)shard(topic, index);
    }
  }
}

bool CoordinatorShards::is_empty(const TopicImage& topic, PartitionIndex index) const {
  const Log* log = options_.replicas->logs().find(topic, index);
  return log == nullptr || (log->ends_known() && log->log_start() == log->log_end());
}

// A coordinator cannot outlive its replica, which owns the log that it is built on.
CoordinatorShards::Shard* CoordinatorShards::find_shard(PartitionIndex index) {
  const auto found = shards_.find(index);
  if (found == shards_.end()) return nullptr;
  if (options_.replicas->find(found->second.number) != nullptr) return &found->second;
  load_ended_ |= found->second.was_loading;
  shards_.extract(found).mapped().runtime->abandon();
  return nullptr;
}

void CoordinatorShards::drop_gone() {
  for (auto at = shards_.begin(); at != shards_.end();) {
    const PartitionIndex index = at->first;
    (void)find_shard(index);
    at = shards_.upper_bound(index);
  }
}

CoordinatorShards::Shard* CoordinatorShards::shard(const TopicImage& topic, PartitionIndex index) {
  if (Shard* found = find_shard(index)) return found;
  Replica* replica = options_.replicas->find(topic, index);
  if (replica == nullptr) return nullptr;
  CoordinatorRuntime::Options runtime{
      .name = replica->partition().text(),
      .factory = options_.factory,
      .log = &replica->replicated(),
      .sink = options_.sink,
      .batch_size_max = limits::kMaxMessageBytesDefault,
      .compression = options_.compression,
      .commit_timeout = options_.commit_timeout,
      .budget = &budget_,
      .memory = options_.memory,
      .kind = options_.topic == kOffsetsTopic ? StateKind::groups : StateKind::transactions,
      .time_advances = replica->log().segments.time_advances(),
      .on_activity = [this, index] { activate(index, shards_.at(index)); }};
  Shard& made = shards_[index];
  made.number = replica->number();
  made.runtime = std::make_unique<CoordinatorRuntime>(std::move(runtime), now_, wall_);
  activate(index, made);
  return &made;
}

// --- Lookup

CoordinatorShards::Access CoordinatorShards::find(std::string_view key) {
  const TopicImage* topic = image_->find_topic(options_.topic);
  if (topic == nullptr) return {ErrorCode::not_coordinator};
  return find(coordinating_partition(key, topic->partitions.size()));
}

CoordinatorShards::Access CoordinatorShards::find(PartitionIndex index) {
  const TopicImage* topic = image_->find_topic(options_.topic);
  if (topic == nullptr || topic->find(index) == nullptr) return {ErrorCode::coordinator_not_available};
  return access(*topic, index);
}

std::vector<CoordinatorShards::Access> CoordinatorShards::all() {
  std::vector<Access> found;
  const TopicImage* topic = image_->find_topic(options_.topic);
  if (topic == nullptr) return found;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const PartitionIndex index(static_cast<int32_t>(i));
    if (topic->partitions[i].leader != options_.self) continue;
    // A coordinator that was never used has nothing to list.
    if (find_shard(index) == nullptr && is_empty(*topic, index)) continue;
    found.push_back(access(*topic, index));
  }
  return found;
}

std::vector<CoordinatorShard*> CoordinatorShards::serving() {
  drop_gone();
  std::vector<CoordinatorShard*> found;
  for (auto& [index, shard] : shards_) {
    activate(index, shard);
    tick_once(shard);
    if (shard.runtime->check() == ErrorCode::none) found.push_back(&shard.runtime->shard());
  }
  return found;
}

std::string CoordinatorShards::catch_up(uint64_t round) {
  std::string pending;
  for (const Access& shard : all()) {
    if (shard.loading || (shard.coordinator != nullptr && !shards_.at(shard.partition).runtime->catch_up(round)))
      pending = TopicPartition{std::string(options_.topic), shard.partition}.text();
  }
  return pending;
}

std::vector<CoordinatorShards::Unavailable> CoordinatorShards::unavailable() const {
  std::vector<Unavailable> found;
  for (const auto& [index, shard] : shards_) {
    if (shard.runtime->state() == CoordinatorRuntime::State::active) continue;
    const PartitionImage* partition = image_->find_partition(options_.topic, index);
    if (partition != nullptr && partition->leader == options_.self)
      found.push_back({{std::string(options_.topic), index}, shard.number, shard.runtime->failure()});
  }
  return found;
}

std::string CoordinatorShards::error() const {
  for (const auto& [index, shard] : shards_) {
    if (shard.runtime->failure().empty()) continue;
    return std::string(options_.topic) + "-" + std::to_string(index.value()) + ": " + shard.runtime->failure();
  }
  return {};
}

void CoordinatorShards::check_invariants(const InvariantCheck& check) const {
  bool will_wake = load_ended_;
  for (const auto& [index, shard] : shards_) {
    const InvariantCheck of_shard = check.about({options_.topic, index.value()});
    shard.runtime->check_invariants(of_shard);
    will_wake |= shard.was_loading || will_load(*shard.runtime);
    if (shard.is_active) {
      of_shard(std::ranges::count(active_, index) > 0, "an active coordinator must be visited in each turn");
    } else {
      of_shard(!shard.runtime->is_busy(), "a busy coordinator must be active");
      of_shard(inactive_deadline_ <= shard.deadline && shard.deadline <= shard.runtime->next_deadline(),
               "an inactive coordinator must be woken by its deadline");
    }
  }
  check.about({"topic", options_.topic})(waiting_.empty() || will_wake,
                                         "requests may wait for a load only while a coordinator is loading");
}

CoordinatorShards::Access CoordinatorShards::access(const TopicImage& topic, PartitionIndex index) {
  const PartitionImage& partition = *topic.find(index);
  if (stopped_ || partition.leader != options_.self || options_.replicas->is_leader_uncertain(partition))
    return {ErrorCode::not_coordinator};
  Shard* found = shard(topic, index);
  if (found == nullptr) return {ErrorCode::coordinator_not_available};
  activate(index, *found);
  tick_once(*found);
  const ErrorCode error = found->runtime->check();
  if (error == ErrorCode::none) return {error, &found->runtime->shard(), false, found->number, index};
  const bool later = will_load(*found->runtime);
  return {later ? ErrorCode::coordinator_load_in_progress : error, nullptr, later, LogNumber(0), index};
}

void CoordinatorShards::end_transaction(PartitionIndex partition, const TransactionEnd& end,
                                        int16_t transaction_version, ReplyPtr reply) {
  const TopicImage* topic = image_->find_topic(options_.topic);
  if (topic == nullptr || topic->find(partition) == nullptr) {
    return reply->refuse(ErrorCode::unknown_topic_or_partition);
  }
  ErrorCode error = access(*topic, partition).error;
  if (error == ErrorCode::none) {
    error = shards_.at(partition).runtime->end_transaction(end, transaction_version, reply);
  }
  if (error != ErrorCode::none) reply->refuse(error);
}

// --- Turns

void CoordinatorShards::activate(PartitionIndex index, Shard& shard) {
  if (!std::exchange(shard.is_active, true)) active_.push_back(index);
  // The runtime is null while its constructor is running.
  if (shard.runtime != nullptr) shard.runtime->set_time(now_, wall_);
}

// A coordinator takes the current time from its last tick, so it must be ticked in any turn in which it is used.
void CoordinatorShards::tick_once(Shard& shard) {
  if (std::exchange(shard.last_tick, tick_count_) != tick_count_) shard.runtime->tick(now_, wall_);
}

void CoordinatorShards::deactivate_idle() {
  if (active_.empty()) return;
  std::erase_if(active_, [&](PartitionIndex index) {
    const auto found = shards_.find(index);
    if (found == shards_.end()) return true;
    Shard& shard = found->second;
    if (shard.runtime->is_busy() || shard.was_loading != will_load(*shard.runtime)) return false;
    shard.is_active = false;
    shard.deadline = shard.runtime->next_deadline();
    inactive_deadline_ = std::min(inactive_deadline_, shard.deadline);
    return true;
  });
}

// One coordinator may activate another, so active_ may grow while it is being iterated.
void CoordinatorShards::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  ++tick_count_;
  budget_.renew();
  if (now >= inactive_deadline_) {
    inactive_deadline_ = Instant::never();
    for (auto& [index, shard] : shards_) {
      if (shard.deadline <= now) activate(index, shard);
      if (!shard.is_active) inactive_deadline_ = std::min(inactive_deadline_, shard.deadline);
    }
  }
  // Loading coordinators are ticked last, because they use up the turn's work budget, and the markers and timeouts of
  // the other coordinators must not wait for them.
  for (size_t at = 0; at < active_.size(); ++at) {
    if (Shard* shard = find_shard(active_[at]); shard != nullptr && !will_load(*shard->runtime)) tick_once(*shard);
  }
  for (size_t at = 0; at < active_.size(); ++at) {
    if (Shard* shard = find_shard(active_[at])) tick_once(*shard);
  }
}

Instant CoordinatorShards::next_deadline() const {
  Instant next = inactive_deadline_;
  for (const PartitionIndex index : active_) {
    const auto found = shards_.find(index);
    if (found != shards_.end()) next = std::min(next, found->second.runtime->next_deadline());
  }
  return next;
}

bool CoordinatorShards::turn() {
  if (active_.empty() && !load_ended_) return false;
  bool moved = false;
  for (size_t at = 0; at < active_.size(); ++at) {
    Shard* shard = find_shard(active_[at]);
    if (shard == nullptr) continue;
    moved |= shard->runtime->flush();
    load_ended_ |= std::exchange(shard->was_loading, will_load(*shard->runtime)) && !shard->was_loading;
  }
  deactivate_idle();
  if (!std::exchange(load_ended_, false) || waiting_.empty()) return moved;
  for (const DelayedId waiting : std::exchange(waiting_, {})) {
    options_.purgatory->wake(waiting, DelayedOperation::Wake::completed);
  }
  return true;
}

void CoordinatorShards::stop_waiting() {
  for (CoordinatorShard* coordinator : serving()) coordinator->on_rolled_back(ErrorCode::not_coordinator);
}

void CoordinatorShards::stop() {
  stopped_ = true;
  drop_gone();
  for (auto& [index, shard] : shards_) shard.runtime->stop(ErrorCode::not_coordinator);
}

}  // namespace ottla
