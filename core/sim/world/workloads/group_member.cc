#include "core/sim/world/workloads/group_member.h"

#include <algorithm>
#include <iterator>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/client/partitions_by_topic.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/sim/world/workloads/group_requests.h"

namespace ottla::sim {

namespace {

constexpr wire::Version kFetchByNameMaxVersion = 12;
constexpr int32_t kReadSize = 4'000;

// Errors that a member gets after the group went on without it.
bool is_about_membership(ErrorCode error) {
  return error == ErrorCode::unknown_member_id || error == ErrorCode::illegal_generation ||
         error == ErrorCode::stale_member_epoch || error == ErrorCode::fenced_instance_id ||
         error == ErrorCode::rebalance_in_progress;
}

}  // namespace

GroupMember::GroupMember(World& world, Invariants& invariants, GroupInvariants& groups, uint32_t number,
                         Options options)
    : options_(std::move(options)),
      client_(world.add_client("member-" + std::to_string(number))),
      prng_(world.prng().fork()),
      groups_(groups),
      number_(number),
      world_(world),
      invariants_(invariants),
      down_until_(world.clock().now() + Duration::from_ms(prng_.between(0, 1'000))),
      task_(world, prng_.fork(), Duration::from_ms(5), Duration::from_ms(60), [this] { act(); }) {
  for (const std::string& topic : options_.topics) client_.client().metadata().add_topic(topic);
  client_.wakeup();
}

PartitionSet GroupMember::owned() const {
  PartitionSet partitions;
  for (const auto& [partition, progress] : progress_) partitions.insert(partition);
  return partitions;
}

std::string GroupMember::text() const {
  std::string has;
  for (const auto& [partition, progress] : progress_) has += " " + partition.text();
  return "member " + (id_.empty() ? "without an id" : id_) + " of " + options_.group + " in epoch " +
         std::to_string(epoch_) + (is_stable() ? " has" : " has not settled and has") +
         (has.empty() ? " nothing" : has);
}

bool GroupMember::should_retry(ErrorCode error) {
  if (!is_local(error) && !is_retriable(error)) return false;
  client_.client().admin().refresh_metadata();
  return true;
}

// A static member got a new id while others were still joining, and then the coordinator lost its in-memory state.
// The last record of the group has the old id, so the new one is fenced, as in Kafka. The process ends, as a
// client's would.
void GroupMember::on_instance_fenced(bool is_id_stored) {
  if (!options_.instance || is_id_stored) return on_fatal_error("request", ErrorCode::fenced_instance_id);
  invariants_.exempt(Exemption::static_member_fenced);
  crash();
}

void GroupMember::on_fatal_error(const char* what, ErrorCode error) {
  invariants_.report_violation("a " + std::string(what) + " of " + text() +
                               " was refused: " + std::string(error_name(error)));
}

void GroupMember::act() {
  churn();
  if (!running_) return;
  send_next_request();
  if (progress_.empty()) return;
  const auto& [partition, progress] =
      *std::next(progress_.begin(), static_cast<std::ptrdiff_t>(prng_.below(progress_.size())));
  if (!progress.next) return fetch_committed_offset(partition);
  if (*progress.next > progress.committed && prng_.chance(2, 3)) return commit(partition, *progress.next);
  read(partition);
}

// Starts, leaves, crashes or pauses, at random.
void GroupMember::churn() {
  if (!running_) {
    if (!quiescing_ && now() < down_until_) return;
    for (const std::string& topic : options_.topics) {
      if (client_.client().metadata().find(topic) == nullptr) return;
    }
    running_ = true;
    // A static member takes over from its last incarnation, which has gone.
    if (options_.instance) groups_.left_group(options_.group, *options_.instance);
    return begin();
  }
  if (quiescing_ || !prng_.chance(1, 250)) return;
  down_until_ = now() + Duration::from_ms(prng_.between(0, 3'000));
  switch (prng_.below(3)) {
    case 0: leave_group(); return crash();  // does not wait for the response
    case 1: return crash();
    default: return client_.pause(options_.session + Duration::from_ms(prng_.between(-500, 1'000)));
  }
}

// The process ends. The coordinator learns of it only when the session times out.
void GroupMember::crash() {
  ++process_;
  running_ = false;
  in_flight_ = reading_ = committing_ = false;
  progress_.clear();
}

// As in Kafka, a coordinator that is cut off from the cluster answers heartbeats until it learns that it was replaced.
// Its successor does not see them, so they extend no session. Nor do they while the ISR is below its minimum: a successor
// from the ELR may have the member's removal in an uncommitted tail.
void GroupMember::extend_session(int16_t api_key, Instant sent) {
  const PartitionImage* newest = nullptr;
  for (size_t index = 0; index < world_.machine_count(); ++index) {
    SimMachine& machine = world_.machine(index);
    const TopicImage* topic = machine.running() ? machine.broker().image()->find_topic(kOffsetsTopic) : nullptr;
    if (topic == nullptr) continue;
    const PartitionImage* partition = topic->find(coordinating_partition(options_.group, topic->partitions.size()));
    if (newest == nullptr || partition->leader_epoch > newest->leader_epoch) newest = partition;
  }
  const bool has_successor =
      world_.machine_count() > 1 && newest != nullptr && newest->leader != client_.requests(api_key).last;
  if (has_successor || (newest != nullptr && !newest->elr().empty())) return;
  groups_.extend_session(options_.group, owner(), sent + options_.session);
}

bool GroupMember::take_assignment(const PartitionSet& assignment) {
  const PartitionSet has = owned();
  PartitionSet lost;
  std::ranges::set_difference(has, assignment, std::inserter(lost, lost.end()));
  if (!revoke(lost)) return false;
  for (const TopicPartition& partition : assignment) {
    if (has.contains(partition)) continue;
    groups_.assigned(options_.group, partition, owner(), now());
    progress_[partition].assignment_id = ++last_assignment_id_;
  }
  return true;
}

bool GroupMember::revoke(const PartitionSet& partitions) {
  if (partitions.empty()) return true;
  if (committing_) return false;
  for (const TopicPartition& partition : partitions) {
    progress_.erase(partition);
    groups_.revoked(options_.group, partition, owner());
  }
  return true;
}

void GroupMember::lose_partitions() {
  progress_.clear();
  groups_.left_group(options_.group, owner());
}

void GroupMember::fetch_committed_offset(const TopicPartition& partition) {
  if (reading_) return;
  auto min_offset = std::make_shared<Offset>();
  const uint64_t assignment_id = progress_.at(partition).assignment_id;
  send_request<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
      reading_,
      [this, partition, min_offset](wire::OffsetFetchRequest& request, wire::Arena& arena) {
        *min_offset = groups_.acknowledged(options_.group, partition);
        build_offset_fetch(options_.group, partition, request, arena);
      },
      [this, partition, min_offset, assignment_id](ErrorCode error, const wire::OffsetFetchResponse& response,
                                                   Instant) {
        if (error != ErrorCode::none) return;
        const auto [refusal, offset] = parse_offset_fetch(response);
        if (should_retry(refusal)) return;
        if (refusal != ErrorCode::none) return on_fatal_error("lookup", refusal);
        const Offset found = std::max(Offset(0), offset);
        groups_.offset_fetched(options_.group, partition, found, *min_offset);
        const auto progress = progress_.find(partition);
        if (progress == progress_.end() || progress->second.assignment_id != assignment_id) return;
        progress->second.next = progress->second.committed = found;
      },
      kOffsetsByNameMaxVersion);
}

void GroupMember::read(const TopicPartition& partition) {
  if (reading_) return;
  const Offset from = *progress_.at(partition).next;
  send_request_to<wire::FetchRequest, wire::FetchResponse>(
      partition, reading_,
      [partition, from](wire::FetchRequest& request, wire::Arena& arena) {
        auto& entry = only_partition(request, arena, partition);
        entry.partition = partition.partition.value();
        entry.fetch_offset = from.value();
        entry.partition_max_bytes = kReadSize;
      },
      [this, partition, from](ErrorCode error, const wire::FetchResponse& response, Instant) {
        if (error != ErrorCode::none) return;
        error = error_from_wire(response.error_code);
        if (error == ErrorCode::none) error = error_from_wire(response.responses[0].partitions[0].error_code);
        if (should_retry(error)) return;
        if (error != ErrorCode::none) return on_fatal_error("fetch", error);
        const auto& result = response.responses[0].partitions[0];
        const auto progress = progress_.find(partition);
        if (progress == progress_.end() || progress->second.next != from)
          return;  // it has lost the partition meanwhile
        CompletedFetch fetched;
        fetched.partition = partition;
        fetched.position = from;
        fetched.high_watermark = Offset(result.high_watermark);
        fetched.log_start = Offset(result.log_start_offset);
        fetched.records = Bytes::copy_of(result.records.or_empty().view());
        invariants_.observe(fetched);
        BytesView rest = fetched.records.view();
        while (!rest.empty()) {
          const auto batch = BatchView::first_of(rest);
          if (!batch.ok()) break;  // observe() has reported it
          progress->second.next = batch.value().next_offset();
          rest = rest.from(batch.value().size());
        }
        groups_.read(options_.group, partition, *progress->second.next);
      },
      kFetchByNameMaxVersion);
}

void GroupMember::commit(const TopicPartition& partition, Offset offset) {
  if (committing_) return;
  auto min_offset = std::make_shared<Offset>();
  send_request<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(
      committing_,
      [this, partition, offset, min_offset, as = identity()](wire::OffsetCommitRequest& request, wire::Arena& arena) {
        *min_offset = groups_.acknowledged(options_.group, partition);
        build_offset_commit(as, partition, offset, request, arena);
      },
      [this, partition, offset, min_offset](ErrorCode error, const wire::OffsetCommitResponse& response, Instant) {
        if (error != ErrorCode::none) return;
        error = error_from_wire(response.topics[0].partitions[0].error_code);
        if (should_retry(error) || is_about_membership(error)) return;
        // A group without members and offsets is deleted.
        if (error == ErrorCode::group_id_not_found && *min_offset <= Offset(0)) return;
        if (error != ErrorCode::none) return on_fatal_error("commit", error);
        ++operations_;
        groups_.commit_acknowledged(options_.group, partition, offset, *min_offset);
        const auto progress = progress_.find(partition);
        if (progress != progress_.end()) progress->second.committed = std::max(progress->second.committed, offset);
      },
      kOffsetsByNameMaxVersion);
}

}  // namespace ottla::sim
