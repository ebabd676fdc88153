#include "core/sim/world/workloads/group_member.h"

#include "core/sim/world/workloads/group_requests.h"
#include "core/wire/messages/01_fetch.h"

namespace ottla::sim {

namespace {

constexpr wire::Version kFetchByName = 12;
constexpr int32_t kReadSize = 4'000;

// Errors that a member gets after the group went on without it.
bool is_about_membership(ErrorCode error) {
  return error == ErrorCode::unknown_member_id || error == ErrorCode::illegal_generation ||
         error == ErrorCode::stale_member_epoch || error == ErrorCode::fenced_instance_id ||
         error == ErrorCode::rebalance_in_progress;
}

}  // namespace

GroupMember::GroupMember(World& world, Invariants& invariants, GroupInvariants& groups, uint32_t number, Options options)
    : options_(std::move(options)),
      client_(world.add_client("member-" + std::to_string(number))),
      prng_(world.prng().fork()),
      groups_(groups),
      number_(number),
      world_(world),
      invariants_(invariants),
      away_until_(world.clock().now() + Duration::from_ms(prng_.between(0, 1'000))),
      task_(world, prng_.fork(), Duration::from_ms(5), Duration::from_ms(60), [this] { act(); }) {
  for (const std::string& topic : options_.topics) client_.client().metadata().want(topic);
  client_.changed();
}

PartitionSet GroupMember::owned() const {
  PartitionSet partitions;
  for (const auto& [partition, place] : partitions_) partitions.insert(partition);
  return partitions;
}

std::string GroupMember::text() const {
  std::string has;
  for (const auto& [partition, place] : partitions_) has += " " + partition.text();
  return "member " + (id_.empty() ? "without an id" : id_) + " of " + options_.group + " in epoch " +
         std::to_string(epoch_) + (settled() ? " has" : " has not settled and has") + (has.empty() ? " nothing" : has);
}

bool GroupMember::is_worth_a_retry(ErrorCode error) {
  if (!is_local(error) && !is_retriable(error)) return false;
  client_.client().admin().refresh_metadata();
  return true;
}

void GroupMember::refused(const char* what, ErrorCode error) {
  invariants_.report_violation("a " + std::string(what) + " of " + text() + " was refused: " + std::string(error_name(error)));
}

void GroupMember::act() {
  live_on();
  if (!there_) return;
  speak();
  if (partitions_.empty()) return;
  auto at = partitions_.begin();
  std::advance(at, static_cast<std::ptrdiff_t>(prng_.below(partitions_.size())));
  const auto& [partition, place] = *at;
  if (!place.next) return look_up(partition);
  if (*place.next > place.committed && prng_.chance(2, 3)) return commit(partition, *place.next);
  read(partition);
}

// Starts, leaves, crashes or falls silent, at random.
void GroupMember::live_on() {
  if (!there_) {
    if (!resting_ && now() < away_until_) return;
    for (const std::string& topic : options_.topics) {
      if (client_.client().metadata().find(topic) == nullptr) return;
    }
    there_ = true;
    // A static member takes over from its last process, which has gone.
    if (options_.instance) groups_.is_out(options_.group, *options_.instance);
    return begin();
  }
  if (resting_ || !prng_.chance(1, 250)) return;
  away_until_ = now() + Duration::from_ms(prng_.between(0, 3'000));
  switch (prng_.below(3)) {
    case 0: say_goodbye(); return crash();  // does not wait for the answer
    case 1: return crash();
    default: return client_.pause(options_.session + Duration::from_ms(prng_.between(-500, 1'000)));
  }
}

// The process ends. The coordinator learns of it only when the session is over.
void GroupMember::crash() {
  ++process_;
  there_ = false;
  talking_ = reading_ = committing_ = false;
  partitions_.clear();
}

void GroupMember::take(const TopicPartition& partition) {
  groups_.given(options_.group, partition, holder(), now());
  if (!partitions_.contains(partition)) partitions_[partition].taken = ++taken_;
}

bool GroupMember::give_up(const PartitionSet& partitions) {
  if (partitions.empty()) return true;
  if (committing_) return false;
  for (const TopicPartition& partition : partitions) {
    partitions_.erase(partition);
    groups_.given_up(options_.group, partition, holder());
  }
  return true;
}

void GroupMember::lose_everything() {
  partitions_.clear();
  groups_.is_out(options_.group, holder());
}

void GroupMember::look_up(const TopicPartition& partition) {
  if (reading_) return;
  auto least = std::make_shared<Offset>();
  const uint64_t taken = partitions_.at(partition).taken;
  ask<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
      reading_,
      [this, partition, least](wire::OffsetFetchRequest& request, wire::Arena& arena) {
        *least = groups_.acknowledged(options_.group, partition);
        describe_lookup(options_.group, partition, request, arena);
      },
      [this, partition, least, taken](ErrorCode error, const wire::OffsetFetchResponse& response, Instant) {
        if (error != ErrorCode::none) return;
        const auto [refusal, offset] = read_lookup(response);
        if (is_worth_a_retry(refusal)) return;
        if (refusal != ErrorCode::none) return refused("lookup", refusal);
        const Offset found = std::max(Offset(0), offset);
        groups_.found(options_.group, partition, found, *least);
        const auto place = partitions_.find(partition);
        if (place == partitions_.end() || place->second.taken != taken) return;
        place->second.next = place->second.committed = found;
      },
      kOffsetsByName);
}

void GroupMember::read(const TopicPartition& partition) {
  if (reading_) return;
  const Offset from = *partitions_.at(partition).next;
  ask_at<wire::FetchRequest, wire::FetchResponse>(
      partition, reading_,
      [partition, from](wire::FetchRequest& request, wire::Arena& arena) {
        const auto topics = only_topic<wire::FetchRequest::Topic>(arena, partition.topic);
        const auto partitions = arena.array<wire::FetchRequest::Partition>(1);
        partitions[0].partition = partition.partition.value();
        partitions[0].fetch_offset = from.value();
        partitions[0].partition_max_bytes = kReadSize;
        topics[0].partitions = partitions;
        request.topics = topics;
      },
      [this, partition, from](ErrorCode error, const wire::FetchResponse& response, Instant) {
        if (error != ErrorCode::none) return;
        error = error_from_wire(response.error_code);
        if (error == ErrorCode::none) error = error_from_wire(response.responses[0].partitions[0].error_code);
        if (is_worth_a_retry(error)) return;
        if (error != ErrorCode::none) return refused("fetch", error);
        const auto& told = response.responses[0].partitions[0];
        const auto place = partitions_.find(partition);
        if (place == partitions_.end() || place->second.next != from) return;  // it has lost the partition meanwhile
        Fetched fetched;
        fetched.partition = partition;
        fetched.position = from;
        fetched.high_watermark = Offset(told.high_watermark);
        fetched.log_start = Offset(told.log_start_offset);
        fetched.records = Bytes::copy_of(told.records.or_empty().view());
        invariants_.saw(fetched);
        BytesView rest = fetched.records.view();
        while (!rest.empty()) {
          const auto batch = BatchView::first_of(rest);
          if (!batch.ok()) break;  // saw() has reported it
          place->second.next = batch.value().next_offset();
          rest = rest.from(batch.value().size());
        }
        groups_.read(options_.group, partition, *place->second.next);
      },
      kFetchByName);
}

void GroupMember::commit(const TopicPartition& partition, Offset offset) {
  if (committing_) return;
  auto least = std::make_shared<Offset>();
  ask<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(
      committing_,
      [this, partition, offset, least, as = credentials()](wire::OffsetCommitRequest& request, wire::Arena& arena) {
        *least = groups_.acknowledged(options_.group, partition);
        describe_commit(as, partition, offset, request, arena);
      },
      [this, partition, offset, least](ErrorCode error, const wire::OffsetCommitResponse& response, Instant) {
        if (error != ErrorCode::none) return;
        error = error_from_wire(response.topics[0].partitions[0].error_code);
        if (is_worth_a_retry(error) || is_about_membership(error)) return;
        if (error != ErrorCode::none) return refused("commit", error);
        ++operations_;
        groups_.commit_acknowledged(options_.group, partition, offset, *least);
        const auto place = partitions_.find(partition);
        if (place != partitions_.end()) place->second.committed = std::max(place->second.committed, offset);
      },
      kOffsetsByName);
}

}  // namespace ottla::sim
