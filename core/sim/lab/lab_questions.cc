// What a person may ask a simulation.
#include <algorithm>

#include "core/sim/lab/explain.h"
#include "core/sim/lab/lab.h"
#include "core/sim/lab/stored_log.h"

namespace ottla::sim {

namespace {

using Kind = Table::Kind;

// A writer with acks=0 counts a record as delivered when it has sent it. The record reaches the leader a little later.
constexpr Duration kOnItsWay = Duration::from_ms(10);

}  // namespace

LabResult<std::string> Lab::explain(Step& step) {
  if (const std::string id = step.text("transaction", ""); !id.empty()) {
    TransactionHistory* which = transaction(step, id);
    OTTLA_TRY_DONE(step.end());
    return which->explain();
  }
  if (const std::string name = step.text("group", ""); !name.empty()) {
    const GroupHistory* which = group(step, name);
    OTTLA_TRY_DONE(step.end());
    return explain_group(world_, *which);
  }
  const std::string about = step.word("a topic or a client");
  for (const LabWriter& writer : writers_) {
    if (writer.name() != about) continue;
    OTTLA_TRY_DONE(step.end());
    return explain_writer(world_, writer);
  }
  if (const LabMember* its = member(about)) {
    OTTLA_TRY_DONE(step.end());
    return explain_member(world_, *its, *std::ranges::find(groups_, its->membership().group, &GroupHistory::group));
  }
  const TopicPartition which{about, PartitionIndex(static_cast<int32_t>(step.whole("partition", 0, 0, INT32_MAX)))};
  const PartitionImage* image = world_.find(step, which);
  OTTLA_TRY_DONE(step.end());
  return explain_partition(world_, which, *image);
}

LabResult<std::string> Lab::leader(Step& step) {
  const TopicPartition which = partition(step);
  OTTLA_TRY_DONE(step.end());
  const PartitionImage& image = *world_.find(step, which);
  if (image.leader != kNoBroker) return std::to_string(image.leader.value());
  return Failure(LabError{ErrorCode::leader_not_available, explain_partition(world_, which, image)});
}

LabResult<std::string> Lab::state(Step& step) {
  const BrokerId which = node(step);
  OTTLA_TRY_DONE(step.end());
  switch (world_.state(which)) {
    case LabWorld::NodeState::runs: return std::string("runs");
    case LabWorld::NodeState::stands_still: return std::string("stands still");
    case LabWorld::NodeState::was_killed: return std::string("was killed");
    case LabWorld::NodeState::lost_power: return std::string("lost power");
  }
  OTTLA_UNREACHABLE("a state without a text");
}

LabResult<std::string> Lab::requests(Step& step) {
  const LabWriter* which = writer(step);
  OTTLA_TRY_DONE(step.end());
  return std::to_string(which->request_count());
}

LabResult<std::string> Lab::time(Step& step) {
  OTTLA_TRY_DONE(step.end());
  return Step::text_of(world_.now());
}

LabResult<Table> Lab::clients(Step& step) {
  OTTLA_TRY_DONE(step.end());
  Table table({{"name", Kind::text}, {"kind", Kind::text}, {"topic", Kind::text}});
  for (const LabWriter& writer : writers_) table.add(writer.name(), "writer", writer.options().topic);
  for (const auto& member : members_) table.add(member->name(), member->kind(), member->membership().topic);
  return table;
}

LabResult<std::string> Lab::refusal(Step& step) {
  const std::string name = step.word("a worker");
  const LabMember* which = member(name);
  if (which == nullptr) step.refuse("there is no client " + name);
  OTTLA_TRY_DONE(step.end());
  return which->refusal() == ErrorCode::none ? std::string() : std::string(error_name(which->refusal()));
}

LabResult<Table> Lab::handled(Step& step) {
  const std::string name = step.word("a reader");
  const LabMember* which = member(name);
  if (which == nullptr) step.refuse("there is no reader " + name);
  OTTLA_TRY_DONE(step.end());
  return which->handled();
}

LabResult<Table> Lab::history(Step& step) {
  if (const std::string id = step.text("transaction", ""); !id.empty()) {
    const TransactionHistory* which = transaction(step, id);
    OTTLA_TRY_DONE(step.end());
    return which->table();
  }
  if (const std::string name = step.text("group", ""); !name.empty()) {
    const GroupHistory* which = group(step, name);
    OTTLA_TRY_DONE(step.end());
    return which->table();
  }
  const TopicPartition which = partition(step);
  OTTLA_TRY_DONE(step.end());
  return std::ranges::find(histories_, which, &TopicHistory::partition)->table();
}

LabResult<Table> Lab::deliveries(Step& step) {
  const LabWriter* which = writer(step);
  OTTLA_TRY_DONE(step.end());
  return which->deliveries();
}

BrokerId Lab::keeper(const TopicPartition& partition) {
  const PartitionImage& image = *world_.image()->find_topic(partition.topic)->find(partition.partition);
  if (image.leader != kNoBroker) return image.leader;
  std::vector<BrokerId> able(image.in_sync().begin(), image.in_sync().end());
  able.insert(able.end(), image.eligible().begin(), image.eligible().end());
  BrokerId best = image.replicas().front();
  size_t most = 0;
  for (const BrokerId one : able) {
    const size_t count = read_stored_log(world_.machine(one), partition).size();
    if (count > most) best = one;
    most = std::max(most, count);
  }
  return best;
}

LabResult<Table> Lab::log(Step& step) {
  const TopicPartition which = partition(step);
  const auto id = static_cast<int32_t>(step.whole("node", 0, 1, static_cast<int64_t>(world_.node_count())));
  OTTLA_TRY_DONE(step.end());
  return table_of(read_stored_log(world_.machine(id == 0 ? keeper(which) : BrokerId(id)), which));
}

std::vector<TopicPartition> Lab::partitions(Step& step) {
  std::vector<TopicPartition> found;
  const auto topic = step.word_if_any();
  if (topic) (void)world_.find(step, {*topic, PartitionIndex(0)});
  for (const TopicHistory& history : histories_) {
    if (!topic || history.partition().topic == *topic) found.push_back(history.partition());
  }
  return found;
}

LabResult<Table> Lab::lost(Step& step) {
  const std::vector<TopicPartition> where = partitions(step);
  OTTLA_TRY_DONE(step.end());
  Table table({{"record", Kind::text},
               {"topic", Kind::text},
               {"partition", Kind::whole},
               {"offset", Kind::whole},
               {"acknowledged_ms", Kind::decimal}});
  for (const TopicPartition& partition : where) {
    std::set<std::string> there;
    for (StoredRecord& one : read_stored_log(world_.machine(keeper(partition)), partition)) {
      there.insert(std::move(one.value));
    }
    for (const LabWriter& writer : writers_) {
      for (size_t i = 0; i < writer.records().size(); ++i) {
        const LabWriter::Record& record = writer.records()[i];
        if (record.partition != partition || !record.answered || record.error != ErrorCode::none) continue;
        const bool is_on_its_way = writer.options().producer.acks == 0 && record.sent + kOnItsWay > world_.now();
        const std::string value = writer.value(i);
        if (is_on_its_way || there.contains(value)) continue;
        table.add(value, partition.topic, partition.partition,
                  record.offset >= Offset(0) ? std::optional(record.offset.value()) : std::nullopt,
                  ms_of(*record.answered));
      }
    }
  }
  return table;
}

LabResult<Table> Lab::twice(Step& step) {
  const std::vector<TopicPartition> where = partitions(step);
  OTTLA_TRY_DONE(step.end());
  Table table({{"record", Kind::text},
               {"topic", Kind::text},
               {"partition", Kind::whole},
               {"offset", Kind::whole},
               {"first_offset", Kind::whole}});
  for (const TopicPartition& partition : where) {
    std::map<std::string, Offset> first;
    for (const StoredRecord& one : read_stored_log(world_.machine(keeper(partition)), partition)) {
      if (one.kind != StoredRecord::Kind::record || one.status == StoredRecord::Status::aborted) continue;
      const auto [before, is_new] = first.emplace(one.value, one.offset);
      if (!is_new) table.add(one.value, partition.topic, partition.partition, one.offset, before->second);
    }
  }
  return table;
}

LabResult<Table> Lab::steps(Step& step) {
  OTTLA_TRY_DONE(step.end());
  Table table({{"ms", Kind::decimal}, {"step", Kind::text}});
  for (const Taken& one : taken_) table.add(ms_of(one.at), one.line);
  return table;
}

}  // namespace ottla::sim
