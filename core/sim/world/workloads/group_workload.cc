// The group workload: members join, leave, crash and pause, while the broker that coordinates them is killed and
// stopped. Some groups have members of the classic protocol, some of the consumer protocol (KIP-848), and some of both:
// these change their protocol whenever the first member of the new one joins or the last one leaves. In the end all
// members stay, and each partition has one owner.
#include <algorithm>
#include <list>
#include <memory>

#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/topic_name.h"
#include "core/sim/world/workloads/classic_member.h"
#include "core/sim/world/workloads/consumer_member.h"
#include "core/sim/world/workloads/group_client.h"
#include "core/sim/world/workloads/group_member.h"
#include "core/sim/world/workloads/offset_committers.h"
#include "core/sim/world/workloads/simulation_run.h"

namespace ottla::sim {

namespace {

constexpr Duration kRebalance = Duration::from_s(10);
constexpr const char* kSession = "group.consumer.session.timeout.ms";

NodeSettings draw_group_settings(Prng& prng) {
  NodeSettings settings;
  const auto some = [&](const char* name, int64_t least, int64_t most) {
    settings[name] = std::to_string(prng.between(least, most));
  };
  settings["group.min.session.timeout.ms"] = "0";
  settings["group.consumer.min.session.timeout.ms"] = "1";
  settings["group.consumer.min.heartbeat.interval.ms"] = "1";
  some(kSession, 1'000, 3'000);
  some("group.consumer.heartbeat.interval.ms", 100, 400);
  some("group.initial.rebalance.delay.ms", 0, 200);
  some("offsets.topic.num.partitions", 1, 3);
  settings["transaction.state.log.num.partitions"] = "1";
  return settings;
}

class GroupWorkload : public SimulationRun {
 public:
  GroupWorkload(uint64_t seed, const RunOptions& options);

 private:
  static constexpr Duration kStabilizeTimeout = Duration::from_s(30);  // virtual; several sessions and many heartbeats

  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;

  [[nodiscard]] Duration session() const;
  void add_group(const std::string& name, size_t member_count);
  void add_group_of_clients();
  [[nodiscard]] bool all_records_processed();
  // Why the group is not stable; empty if it is.
  [[nodiscard]] std::string unstable_reason(const std::string& group) const;
  void wait_until_stable();

  GroupInvariants groups_;
  // The names of the groups.
  std::vector<std::string> names_;
  std::list<VerifiableProducer> producers_;
  std::vector<std::unique_ptr<GroupMember>> members_;
  std::optional<ProcessedRecords> handled_;  // by the members that use core/client
  std::vector<std::unique_ptr<GroupClient>> clients_;
  std::optional<ZombieCommitter> zombie_;
  std::optional<StaleCoordinatorProbe> probe_;
  std::optional<TxnOffsetCommitter> txn_committer_;
  uint64_t compacted_ = 0;  // partitions of the coordinators' topics
};

GroupWorkload::GroupWorkload(uint64_t seed, const RunOptions& options)
    : SimulationRun(seed, options,
                    [](const FaultPlan&, Prng& prng) {
                      NodeSettings settings = draw_group_settings(prng);
                      if (prng.chance(2, 3)) enable_frequent_compaction(settings, prng);
                      return settings;
                    }),
      groups_(invariants_) {}

void GroupWorkload::begin() {
  const std::map<std::string, std::string> persisted = {{"ottla.durability", "persisted"}};
  create_topics({{.name = "many",
                  .partition_count = static_cast<int32_t>(prng_.between(2, 12)),
                  .policy = {},
                  .settings = persisted},
                 {.name = "few", .partition_count = 2, .policy = {}, .settings = persisted}});
  if (!violated()) create_coordinator_topics();
  if (violated()) return;
  producers_.emplace_back(world_, invariants_, 0, partitions_, ProducerOptions(), Duration::from_ms(40));
  const size_t group_count = 1 + prng_.below(3);
  // Fifty members that come and go hardly ever finish a rebalance, and cluster faults make that
  // even rarer.
  const size_t member_count = !is_cluster() && prng_.chance(1, 12) ? 50 : 4 + prng_.below(10);
  for (size_t group = 0; group < group_count; ++group) {
    add_group("g" + std::to_string(group), std::max<size_t>(2, member_count / group_count));
  }
  add_group_of_clients();
  zombie_.emplace(world_, invariants_, groups_, partitions_);
  txn_committer_.emplace(world_, invariants_, "exact", partitions_.front());
  if (is_cluster()) probe_.emplace(world_, invariants_, partitions_.front());
}

Duration GroupWorkload::session() const {
  return Duration::from_ms(parse_integer<int64_t>(world_.options().machine.settings.at(kSession)).value_or(0));
}

void GroupWorkload::add_group(const std::string& name, size_t member_count) {
  names_.push_back(name);
  GroupMember::Options options{.group = name, .topics = {"many", "few"}, .rebalance = kRebalance};
  options.session = session();
  enum class Kind : uint8_t { classic, consumer, mixed };
  const Kind kind = static_cast<Kind>(prng_.below(3));
  options.mixed = kind == Kind::mixed;
  options.cooperative = prng_.chance(1, 2);
  for (size_t i = 0; i < member_count; ++i) {
    const auto number = static_cast<uint32_t>(members_.size());
    options.instance.reset();
    if (prng_.chance(1, 4)) options.instance = "static-" + std::to_string(number);
    if (kind == Kind::classic || (kind == Kind::mixed && prng_.chance(1, 2))) {
      members_.push_back(std::make_unique<ClassicMember>(world_, invariants_, groups_, number, options));
    } else {
      members_.push_back(std::make_unique<ConsumerMember>(world_, invariants_, groups_, number, options));
    }
  }
}

// A group whose members use the client of core/client. They use the classic protocol, the consumer protocol, or a mix.
void GroupWorkload::add_group_of_clients() {
  handled_.emplace(invariants_, "own");
  GroupConsumerOptions options{.member = {.group = "own", .id = {}, .topics = {"many", "few"}}};
  options.member.session_timeout = session();
  options.member.heartbeat_interval = Duration::from_ms(150);
  options.member.rebalance_timeout = kRebalance;
  options.commit_interval = Duration::from_ms(prng_.between(20, 1'000));
  options.poll_interval_max = Duration::from_s(prng_.between(2, 5));
  // All have the same assignors. A coordinator that starts knows only the one that was used last, and refuses members
  // that lack it, as in Kafka.
  options.member.assignors = {ClassicAssignor::cooperative_sticky};
  if (prng_.chance(1, 2)) options.member.assignors.insert(options.member.assignors.begin(), ClassicAssignor::range);
  const uint64_t protocol = prng_.below(3);  // 0: consumer, 1: classic, 2: mixed
  for (uint32_t number = 0, count = 2 + static_cast<uint32_t>(prng_.below(4)); number < count; ++number) {
    options.member.classic = protocol == 1 || (protocol == 2 && prng_.chance(1, 2));
    clients_.push_back(std::make_unique<GroupClient>(world_, invariants_, *handled_, number, options));
  }
}

bool GroupWorkload::all_records_processed() {
  return std::ranges::all_of(partitions_, [&](const TopicPartition& partition) {
    return handled_->end(partition) >= invariants_.observed_end_offset(partition);
  });
}

uint64_t GroupWorkload::operations() const {
  uint64_t sum = txn_committer_ ? txn_committer_->operation_count() : 0;
  for (const auto& member : members_) sum += member->operation_count();
  for (const auto& client : clients_) sum += client->operation_count();
  return sum;
}

void GroupWorkload::quiesce() {
  for (VerifiableProducer& producer : producers_) producer.quiesce();
  for (const auto& member : members_) member->quiesce();
  for (const auto& client : clients_) client->quiesce();
  txn_committer_->quiesce();
  if (probe_) probe_->quiesce();
  wait_until_stable();
  wait([&] { return txn_committer_->idle() && producers_.front().idle(); }, "some requests get no response");
}

// Waits until all members are there, and each partition has one owner.
void GroupWorkload::wait_until_stable() {
  if (violated()) return;
  std::string what;
  const auto is_stable = [&] {
    for (const std::string& name : names_) {
      what = unstable_reason(name);
      if (!what.empty()) return false;
    }
    return true;
  };
  const Instant begun = world_.clock().now();
  if (!wait([&] { return is_stable() || world_.clock().now() - begun > kStabilizeTimeout; },
            "the groups do not settle"))
    return;
  if (!is_stable()) invariants_.report_violation("a group does not settle: " + what);
}

std::string GroupWorkload::unstable_reason(const std::string& group) const {
  PartitionSet shared;
  for (const auto& member : members_) {
    if (member->group() != group) continue;
    if (!member->is_stable()) return member->text();
    shared.merge(member->owned());
  }
  for (const TopicPartition& partition : partitions_) {
    if (!shared.contains(partition)) return partition.text() + " has no reader in " + group;
  }
  return {};
}

void GroupWorkload::check() {
  compacted_ = compacted_count(kOffsetsTopic) + compacted_count(kTransactionStateTopic);
  wait_until_stable();
  // A group that only seemed stable changes again within this time.
  if (!violated()) world_.run(Duration::from_ms(500));
  wait_until_stable();
  wait([&] { return all_records_processed(); }, "the group of our consumer does not get all records");
}

void GroupWorkload::add_counts(RunOutcome& outcome) const {
  outcome.done["incarnations of members"] = members_.size();
  for (const auto& member : members_) {
    outcome.done["incarnations of members"] += member->process_count();
    outcome.done["changes of a group's protocol"] += member->protocol_change_count();
  }
  outcome.done["coordinators' partitions compacted"] = compacted_;
  for (const auto& client : clients_) {
    outcome.done["commits of our consumer"] += client->operation_count();
    outcome.done["poll timeouts of our consumer"] += client->departure_count();
  }
  if (zombie_) outcome.done["zombies' commits refused"] = zombie_->refused_count();
  if (probe_) outcome.done["commits fetched from other nodes"] = probe_->commit_count();
  if (txn_committer_) outcome.done["transactional offset commits"] = txn_committer_->operation_count();
}

}  // namespace

RunOutcome run_group_workload(uint64_t seed, const RunOptions& options) { return GroupWorkload(seed, options).run(); }

}  // namespace ottla::sim
