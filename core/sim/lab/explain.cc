#include "core/sim/lab/explain.h"

#include <algorithm>

#include "core/foundation/base/ascii.h"
#include "core/sim/lab/stored_log.h"

namespace ottla::sim {

namespace {

using NodeState = LabWorld::NodeState;

// Only members of the ISR and the ELR may be elected: they have every acknowledged record.
std::string explain_no_leader(const LabWorld& world, const std::string& name, const PartitionImage& image) {
  std::vector<BrokerId> electable(image.isr().begin(), image.isr().end());
  electable.insert(electable.end(), image.elr().begin(), image.elr().end());
  std::ranges::sort(electable);
  const bool one_runs =
      std::ranges::any_of(electable, [&](BrokerId node) { return world.state(node) == NodeState::running; });
  if (one_runs) return name + " has no leader at this moment: the controller is about to elect one.";
  std::vector<std::string> names;
  for (const BrokerId node : electable) names.push_back(world.describe(node));
  return name + " has no leader: only " + join_list(names) + (electable.size() == 1 ? ", is" : ", are") +
         " guaranteed to have every acknowledged record.";
}

// Empty unless a full disk keeps the leader, which runs, from taking records.
std::string explain_full_disk(LabWorld& world, const TopicPartition& partition, BrokerId leader) {
  const BrokerView broker(world.machine(leader).broker());
  const Replica* replica = broker.replica(partition);
  const std::string why = replica == nullptr ? "" : broker.full_disk_of(*replica);
  return why.empty() ? why : partition.text() + " refuses writes. " + why;
}

std::string explain_high_watermark(LabWorld& world, const TopicPartition& partition, const PartitionImage& image,
                                   const Replica& leader) {
  const Offset now = leader.high_watermark();
  const std::string begin = "The high watermark is at " + std::to_string(now.value());
  if (now == leader.log_end()) return begin + ", the end of the log: every replica in the ISR has all records.";
  if (!leader.has_min_isr()) {
    std::vector<std::string> names;
    for (const BrokerId node : image.isr()) names.push_back(SimTrace::name(node));
    return begin + ": only " + join_list(names) + (names.size() == 1 ? " is" : " are") +
           " in the ISR, and that is too few (min.insync.replicas).";
  }
  const bool persisted = leader.log().settings().persisted;
  std::vector<std::string> reasons;
  for (const BrokerId node : image.isr()) {
    const bool runs = world.state(node) == NodeState::running;
    const bool is_cut = runs && world.is_cut(node, image.leader);
    std::string who = world.describe(node) + (runs ? "" : ",");
    if (is_cut) who += ", which " + SimTrace::name(image.leader) + " cannot reach,";
    if (runs && !is_cut && world.machine(node).is_slow()) who += ", which is slow,";
    const bool is_there = world.machine(node).running();
    const Replica* replica = is_there ? BrokerView(world.machine(node).broker()).replica(partition) : nullptr;
    if (replica == nullptr || !replica->ready()) {
      reasons.push_back(who + " is in the ISR and does not respond");
      continue;
    }
    const Offset end = persisted ? replica->log().durability.synced_end() : replica->log_end();
    const std::string has = "has " + std::to_string(end.value()) + (replica->log_end() > end ? " on its disk" : "");
    if (end <= now) {
      reasons.push_back(who + " is in the ISR and " + has);
    } else if (is_cut || !runs) {
      reasons.push_back(who + " is in the ISR and cannot report that it " + has);
    }  // otherwise its progress report is in flight
  }
  if (!reasons.empty()) return begin + ": " + join_list(reasons) + ".";
  return begin + " and is about to rise: all replicas in the ISR have more, and their progress reports are in flight.";
}

}  // namespace

std::string explain_partition(LabWorld& world, const TopicPartition& partition, const PartitionImage& image) {
  const std::string name = partition.text();
  if (image.leader == kNoBroker) return explain_no_leader(world, name, image);
  const NodeState state = world.state(image.leader);
  if (state != NodeState::running) {
    return capitalized(world.describe(image.leader)) + ", still counts as the leader of " + name +
           ": the controller has not detected its failure yet.";
  }
  const Replica* replica = BrokerView(world.machine(image.leader).broker()).replica(partition);
  if (replica == nullptr || !replica->ready() || !replica->is_leader()) {
    return capitalized(SimTrace::name(image.leader)) + " was elected to lead " + name + ", and is about to begin.";
  }
  const std::string full = explain_full_disk(world, partition, image.leader);
  return explain_high_watermark(world, partition, image, *replica) + (full.empty() ? "" : " " + full);
}

std::string explain_producer(LabWorld& world, const LabProducer& producer) {
  const auto& records = producer.records();
  const auto waits = std::ranges::find_if(records, [](const auto& record) { return !record.completed.has_value(); });
  if (waits == records.end()) {
    return producer.name() + " is not waiting for anything: it has a response for each of its " +
           std::to_string(records.size()) + " records.";
  }
  const std::string value = producer.value(static_cast<size_t>(waits - records.begin()));
  const int acks = producer.options().producer.acks;
  std::string text = producer.name() + " is waiting for \"" + value +
                     "\" with acks=" + (acks < 0 ? std::string("all") : std::to_string(acks)) + ". ";
  const TopicImage* topic = world.image()->find_topic(waits->partition.topic);
  if (topic == nullptr) return text + "Its topic was deleted.";
  if (waits->partition.partition < PartitionIndex(0)) return text + "It has no metadata for its topic yet.";
  const PartitionImage& image = *topic->find(waits->partition.partition);
  if (image.leader != kNoBroker && world.state(image.leader) == NodeState::running) {
    const auto stored = read_stored_log(world, image.leader, waits->partition);
    const auto found = std::ranges::find(stored, value, &StoredRecord::value);
    if (found == stored.end()) {
      if (const std::string full = explain_full_disk(world, waits->partition, image.leader); !full.empty())
        return text + full;
      return text + "It has not yet reached the leader, " + SimTrace::name(image.leader) + ".";
    }
    text += "The leader has it at offset " + std::to_string(found->offset.value());
    const Replica* replica = BrokerView(world.machine(image.leader).broker()).replica(waits->partition);
    if (acks > 0 || (replica != nullptr && replica->high_watermark() > found->offset)) {
      return text + ", and the response is in flight.";
    }
    text += ", and will acknowledge it when the high watermark passes that offset. ";
  }
  return text + explain_partition(world, waits->partition, image);
}

// --- Groups: who owns a partition, and why a member makes no progress

namespace {

using State = LabMember::State;

std::string for_ms(Duration time) { return Step::text_of(time) + " ms"; }

// A member that sends no heartbeats keeps its partitions until its session times out.
std::string explain_absence(const LabMember& member, const GroupHistory& group) {
  const std::vector<std::string> known = group.members();
  const bool is_evicted = std::ranges::find(known, member.name()) == known.end();
  if (is_evicted) return "the group has removed it";
  return "the group still counts it as a member, and will wait until its " + for_ms(member.session()) +
         " session times out";
}

}  // namespace

std::string explain_member(LabWorld& world, const LabMember& member, const GroupHistory& group) {
  const std::string& name = member.name();
  const std::string since = for_ms(world.now() - member.since()) + " ago";
  switch (member.state()) {
    case State::not_started: return name + " starts with the first run.";
    case State::killed: return name + " was killed " + since + ", and " + explain_absence(member, group) + ".";
    case State::failed: return name + " ended " + since + " with an error: " + member.error_text();
    case State::has_left: return name + " left the group " + since + ".";
    case State::paused:
      return name + " has been paused since t = " + for_ms(member.since()) + ", and " + explain_absence(member, group) +
             ".";
    case State::running: break;
  }
  if (std::string work = member.activity(); !work.empty()) return work;
  std::vector<TopicPartition> own;
  const std::vector<TopicPartition> all = group.partitions();
  std::ranges::copy_if(all, std::back_inserter(own),
                       [&](const TopicPartition& partition) { return member.consumer()->owns(partition); });
  if (own.empty()) {
    const size_t members = group.members().size();
    if (members > all.size()) {
      return name + " has no partition: there are " + std::to_string(members) + " members for " +
             std::to_string(all.size()) + (all.size() == 1 ? " partition." : " partitions.");
    }
    return name + " has no partition yet: the group is about to assign them.";
  }
  std::vector<std::string> names;
  for (const TopicPartition& partition : own) names.push_back(partition.text());
  std::string text = name + " has read all available records from " + join_list(names) + ".";
  for (const TopicPartition& partition : own) {
    const PartitionImage& image = *world.image()->find_partition(partition.topic, partition.partition);
    text += " " + explain_partition(world, partition, image);
  }
  return text;
}

std::string explain_group(LabWorld& world, const GroupHistory& group) {
  std::string text;
  for (const TopicPartition& partition : group.partitions()) {
    const LabMember* owner = group.owner(partition);
    const GroupHistory::Ownership ownership = group.ownership(partition);
    if (!text.empty()) text += "\n";
    if (owner != nullptr) {
      text += owner->name() + " has been reading " + partition.text() + " since t = " + for_ms(ownership.since) + ".";
      continue;
    }
    text += partition.text() + " has had no consumer since t = " + for_ms(ownership.since);
    const LabMember* before = ownership.before;
    if (before == nullptr || before->state() == State::running) {
      text += ": the group is about to assign it.";
    } else {
      text += ": " + before->name() + " had it" +
              (before->state() == State::has_left ? " and left" : " and was killed") + "; " +
              explain_absence(*before, group) + ".";
    }
  }
  return text;
}

}  // namespace ottla::sim
