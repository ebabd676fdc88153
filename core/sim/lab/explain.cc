#include "core/sim/lab/explain.h"

#include <algorithm>
#include <map>

#include "core/foundation/base/ascii.h"

namespace ottla::sim {

namespace {

using NodeState = LabWorld::NodeState;

// Joins the sentences that are not empty.
std::string paragraph(std::initializer_list<std::string> sentences) {
  std::string text;
  for (const std::string& sentence : sentences) {
    if (!text.empty() && !sentence.empty()) text += ' ';
    text += sentence;
  }
  return text;
}

std::string offset_text(Offset offset) { return std::to_string(offset.value()); }

std::string records_text(size_t count) { return std::to_string(count) + (count == 1 ? " record" : " records"); }

// "node 2" or "nodes 2 and 3"
std::string nodes_text(std::vector<BrokerId> nodes) {
  std::ranges::sort(nodes);
  std::vector<std::string> numbers;
  for (const BrokerId node : nodes) numbers.push_back(std::to_string(node.value()));
  return (nodes.size() == 1 ? "node " : "nodes ") + join_list(numbers);
}

// "node 2 is" or "nodes 2 and 3 are"
std::string nodes_are(const std::vector<BrokerId>& nodes) {
  return nodes_text(nodes) + (nodes.size() == 1 ? " is" : " are");
}

// --- Nodes and their quorum

// A node that is shutting down still takes part.
bool is_responsive(const LabWorld& world, BrokerId node) {
  return world.state(node) == NodeState::running || world.state(node) == NodeState::stopping;
}

// What is wrong with a node that is not responsive.
std::string outage_of(const LabWorld& world, BrokerId node) {
  switch (world.state(node)) {
    case NodeState::paused: return "is paused";
    case NodeState::killed: return "was killed";
    case NodeState::lost_power: return "has no power";
    case NodeState::stopped: return "was shut down";
    case NodeState::running:
    case NodeState::stopping: break;
  }
  OTTLA_UNREACHABLE("the node is responsive");
}

std::string explain_outage(const LabWorld& world, BrokerId node) {
  return is_responsive(world, node) ? "" : capitalized(nodes_text({node})) + " " + outage_of(world, node) + ".";
}

// Empty if there is a controller that a majority of the voters can hear.
std::string explain_quorum(LabWorld& world) {
  // A node that is starting knows no voters yet.
  std::vector<BrokerId> voters = world.world().machine().options().voters.value_or(std::vector{BrokerId(1)});
  for (size_t i = 0; i < world.node_count(); ++i) {
    if (world.world().machine(i).ready()) voters = world.world().machine(i).broker().voters();
  }
  const size_t count = voters.size();
  std::erase_if(voters, [&](BrokerId voter) { return !is_responsive(world, voter); });
  if (voters.empty()) return "No voter is running, so no controller can act.";
  if (voters.size() <= count / 2) {
    return "A controller needs a majority of the " + std::to_string(count) + " voters, but only " + nodes_are(voters) +
           " running.";
  }
  bool has_majority = false;
  for (const BrokerId voter : voters) {
    const auto reached = std::ranges::count_if(voters, [&](BrokerId other) { return !world.is_cut(voter, other); });
    if (static_cast<size_t>(reached) <= count / 2) continue;
    if (world.machine(voter).broker().quorum().leader == voter) return {};
    has_majority = true;
  }
  return has_majority ? "The voters have to elect a controller first."
                      : "A controller needs a majority of the voters, but none of them can reach one.";
}

// --- Partitions

struct PartitionReport {
  std::string state;
  std::string problem;  // empty if nothing keeps records from being written or committed
};

// Null unless the node runs, and serves the partition as its leader.
const Replica* leading_replica(LabWorld& world, BrokerId node, const TopicPartition& partition) {
  if (node == kNoBroker || !is_responsive(world, node)) return nullptr;
  const Replica* replica = BrokerView(world.machine(node).broker()).replica(partition);
  return replica != nullptr && replica->ready() && replica->is_leader() ? replica : nullptr;
}

// A node opens a partition without other replicas only when a request needs it.
bool leads_on_demand(LabWorld& world, BrokerId node, const TopicPartition& partition) {
  if (node == kNoBroker || !is_responsive(world, node) || !world.machine(node).ready()) return false;
  const Broker& broker = world.machine(node).broker();
  const PartitionImage* known = broker.image()->find_partition(partition.topic, partition.partition);
  if (known == nullptr || known->leader != node || known->replicas().size() > 1) return false;
  const Replica* replica = BrokerView(broker).replica(partition);
  return replica == nullptr || replica->state() == ReplicaState::loading;
}

// A clean election takes a member of the ISR or the ELR.
std::string explain_election(LabWorld& world, const PartitionImage& image) {
  std::vector<BrokerId> eligible(image.isr().begin(), image.isr().end());
  eligible.insert(eligible.end(), image.elr().begin(), image.elr().end());
  std::ranges::sort(eligible);
  if (eligible.empty()) return paragraph({"No replica is sure to have every committed record.", explain_quorum(world)});
  std::vector<BrokerId> responsive;
  std::vector<std::string> absent;
  for (const BrokerId node : eligible) {
    if (is_responsive(world, node)) {
      responsive.push_back(node);
    } else {
      absent.push_back(nodes_text({node}) + ", which " + outage_of(world, node));
    }
  }
  if (!responsive.empty()) return paragraph({capitalized(nodes_are(responsive)) + " eligible.", explain_quorum(world)});
  std::string text = "A clean election needs " + absent.front();
  for (size_t i = 1; i < absent.size(); ++i) text += ", or " + absent[i];
  return text + ".";
}

std::string explain_unserved(LabWorld& world, const std::string& name, const PartitionImage& image) {
  if (image.leader == kNoBroker) return paragraph({name + " has no leader.", explain_election(world, image)});
  const std::string leader = capitalized(nodes_text({image.leader}));
  if (is_responsive(world, image.leader)) {
    return paragraph({leader + " counts as the leader of " + name + ", but is not serving it.", explain_quorum(world)});
  }
  const std::string quorum = explain_quorum(world);
  return leader + ", which " + outage_of(world, image.leader) + ", still counts as the leader of " + name + ". " +
         (quorum.empty() ? "The controller has not changed that yet." : quorum);
}

// Why these replicas may take long to confirm a record; empty if nothing is wrong with them.
std::string explain_delay(LabWorld& world, BrokerId leader, const std::vector<BrokerId>& awaited) {
  std::string text;
  std::vector<BrokerId> cut_off;
  std::vector<BrokerId> slow;
  std::vector<BrokerId> distant;
  for (const BrokerId node : awaited) {
    if (!is_responsive(world, node)) {
      text = paragraph({text, explain_outage(world, node)});
    } else if (world.is_cut(node, leader)) {
      cut_off.push_back(node);
    } else if (world.machine(node).is_slow()) {
      slow.push_back(node);
    } else if (world.world().links().added_latency(node, leader) > Duration()) {
      distant.push_back(node);
    }
  }
  if (!cut_off.empty()) text = paragraph({text, capitalized(nodes_are(cut_off)) + " cut off from the leader."});
  // Only a controller can take an absent follower out of the ISR.
  const std::string quorum = text.empty() ? "" : explain_quorum(world);
  return paragraph({text, slow.empty() ? "" : capitalized(nodes_are(slow)) + " slow.",
                    distant.empty() ? "" : capitalized(nodes_are(distant)) + " far from the leader.", quorum});
}

// The leader acts on the ISR that it knows, which may be older than that of the newest metadata.
PartitionReport report_leader(LabWorld& world, const PartitionImage& image, const Replica& leader) {
  const BrokerId node = image.leader;
  const Offset watermark = leader.high_watermark();
  const bool is_persisted = leader.log().settings().persisted;
  std::vector<BrokerId> in_sync;
  std::vector<BrokerId> awaited;
  for (const auto& [id, known] : known_replicas(node, leader)) {
    if (known.in_sync) in_sync.push_back(id);
    const Offset end = is_persisted ? known.ends.synced_end : known.ends.log_end;
    if ((known.in_sync || known.in_pending_isr) && end <= watermark) awaited.push_back(id);
  }
  const std::string name = leader.partition().text();
  PartitionReport report{.state = "The high watermark is at " + offset_text(watermark), .problem = {}};
  if (leader.log_start() == leader.log_end()) {
    report.state = "The log of " + name + " is empty.";
  } else if (watermark == leader.log_end()) {
    report.state += ", the end of the log";
    report.state += in_sync.size() > 1 ? ": every in-sync replica has confirmed all records." : ".";
  } else if (!leader.has_min_isr() || awaited.empty()) {
    report.state += ".";
  } else {
    report.state += ": the leader is waiting for " + nodes_text(awaited) +
                    (is_persisted ? " to confirm a sync of the next record." : " to confirm the next record.");
    report.problem = explain_delay(world, node, awaited);
  }
  if (!leader.has_min_isr() && !in_sync.empty() && image.isr().size() > in_sync.size()) {
    report.problem = "The leader has yet to learn that the ISR has grown, so it still refuses writes with acks=all.";
  } else if (!leader.has_min_isr() && !in_sync.empty()) {
    report.problem = "Only " + nodes_are(in_sync) +
                     " in sync, which is below min.insync.replicas, so the leader refuses writes with acks=all.";
  }
  if (!BrokerView(world.machine(node).broker()).full_disk_of(leader).empty()) {
    const bool is_its_own = leader.disk_state() != DiskState::usable;
    report.problem =
        paragraph({report.problem, is_its_own ? "The leader has found its disk full, and refuses writes."
                                              : "A follower has reported a full disk, so the leader refuses writes."});
  }
  return report;
}

PartitionReport report_partition(LabWorld& world, const TopicPartition& partition, const PartitionImage& image) {
  const Replica* leader = leading_replica(world, image.leader, partition);
  if (leader != nullptr) return report_leader(world, image, *leader);
  if (!leads_on_demand(world, image.leader, partition))
    return {.state = {}, .problem = explain_unserved(world, partition.text(), image)};
  return {.state = capitalized(nodes_text({image.leader})) + " leads " + partition.text() + ".", .problem = {}};
}

// A lab cannot delete a topic.
const PartitionImage& image_of(LabWorld& world, const TopicPartition& partition) {
  return *world.image()->find_partition(partition.topic, partition.partition);
}

// --- Producers

std::string explain_results(const LabProducer& producer) {
  if (producer.records().empty()) return producer.name() + " has had no record to send yet.";
  std::string text = producer.name() + " is not waiting for anything: it has ";
  text += producer.options().producer.acks == 0
              ? "sent " + records_text(producer.acknowledged_count()) + ", and acks=0 asks for no response."
              : "an acknowledgement for " + records_text(producer.acknowledged_count()) + ".";
  return paragraph({text, producer.failed_count() == 0 ? "" : records_text(producer.failed_count()) + " failed."});
}

std::string retry_cause(ErrorCode error) {
  if (error == ErrorCode::none) return {};
  if (error == ErrorCode::transport) return ", because it lost a connection";
  if (error == ErrorCode::timed_out) return ", because a request got no response in time";
  return ", because a request failed with " + std::string(error_name(error));
}

std::string explain_batch(LabWorld& world, const LabProducer& producer, const Producer::BatchStatus& batch) {
  using BatchState = Producer::BatchStatus::State;
  const std::string record = "\"" + producer.value(static_cast<size_t>(batch.tokens.front())) + "\"";
  const ProducerOptions& options = producer.options().producer;
  if (batch.state == BatchState::open && options.linger > Duration()) {
    return producer.name() + " is filling a batch that begins with " + record + ", for up to " +
           Step::text_of(options.linger) + " ms (linger.ms).";
  }
  const PartitionImage& image = image_of(world, batch.partition);
  if (batch.state != BatchState::in_flight) {
    const std::string text = batch.retry_count == 0
                                 ? " has " + record + " in its buffer"
                                 : " has to send " + record + " again" + retry_cause(batch.last_error);
    return paragraph({producer.name() + text + ".", report_partition(world, batch.partition, image).problem});
  }
  const std::string text = producer.name() + " has sent " + record + " to " + nodes_text({batch.node}) +
                           ", and is waiting for the response.";
  if (image.leader == batch.node || image.leader == kNoBroker)
    return paragraph({text, report_partition(world, batch.partition, image).problem});
  return paragraph({text, explain_outage(world, batch.node), "The leader is " + nodes_text({image.leader}) + " now."});
}

// --- Groups

std::string duration_text(Duration time) {
  return time.ms() % 1000 == 0 ? std::to_string(time.ms() / 1000) + " s" : Step::text_of(time) + " ms";
}

// Describes what has happened to a member that is not running.
std::string fate_of(const LabMember& member) {
  switch (member.state()) {
    case LabMember::State::paused: return "is paused";
    case LabMember::State::killed: return "was killed";
    case LabMember::State::has_left: return "was closed";
    case LabMember::State::failed: return "has failed";
    case LabMember::State::not_started:
    case LabMember::State::running: break;
  }
  OTTLA_UNREACHABLE("the member has not stopped");
}

// Empty if a node is the coordinator, even if it has not loaded its groups yet.
std::string explain_coordinator(const GroupHistory& group) {
  return group.has_coordinating_node() ? "" : "The group has no coordinator at the moment.";
}

// Explains whether the group still counts a member that is not running.
std::string explain_membership(const LabMember& member, const GroupHistory& group) {
  if (!group.has_coordinator()) return explain_coordinator(group);
  if (!std::ranges::contains(group.members(), member.name())) return "The group does not count it as a member.";
  if (member.state() == LabMember::State::has_left) return "The group still counts it as a member.";
  return "The group still counts it as a member, because its session of " + duration_text(member.session()) +
         " has not timed out.";
}

// Explains why no running member owns a partition.
std::string explain_unread(const TopicPartition& partition, const GroupHistory& group) {
  const std::string text = "Nobody in the group " + group.group() + " is reading " + partition.text() + ".";
  const LabMember* owner = group.last_owner(partition);
  if (owner == nullptr || owner->state() == LabMember::State::running)
    return paragraph({text, explain_coordinator(group)});
  return paragraph(
      {text, "Its last owner, " + owner->name() + ", " + fate_of(*owner) + ".", explain_membership(*owner, group)});
}

const LabMember* running_owner(const TopicPartition& partition, const GroupHistory& group) {
  const LabMember* owner = group.owner(partition);
  return owner != nullptr && owner->state() == LabMember::State::running ? owner : nullptr;
}

std::string explain_unassigned(const LabMember& member, const GroupHistory& group) {
  if (!group.has_coordinator()) return paragraph({member.name() + " has no partition.", explain_coordinator(group)});
  if (!std::ranges::contains(group.members(), member.name())) return member.name() + " has yet to join its group.";
  for (const TopicPartition& partition : group.partitions()) {
    if (partition.topic == member.membership().topic && running_owner(partition, group) == nullptr)
      return paragraph({member.name() + " has no partition.", explain_unread(partition, group)});
  }
  return member.name() + " is idle: each partition already has a consumer in its group.";
}

// Empty if it is at the high watermark.
std::string explain_position(LabWorld& world, const LabMember& member, const GroupConsumer::Progress& progress) {
  const std::string name = progress.partition.text();
  const PartitionImage& image = image_of(world, progress.partition);
  const Replica* leader = leading_replica(world, image.leader, progress.partition);
  const std::string problem = leader == nullptr ? report_partition(world, progress.partition, image).problem : "";
  if (!progress.position) return paragraph({member.name() + " is looking up where to start in " + name + ".", problem});
  const std::string text = member.name() + " is at offset " + offset_text(*progress.position) + " of " + name;
  if (leader == nullptr) return paragraph({text + ".", problem});
  if (*progress.position == leader->high_watermark()) return {};
  if (member.membership().consumer.fetcher.read_committed && *progress.position == leader->last_stable_offset())
    return text + ", where an unfinished transaction begins, and read_committed stops there.";
  return text + ", and the high watermark is at " + offset_text(leader->high_watermark()) + ".";
}

}  // namespace

std::string explain_partition(LabWorld& world, const TopicPartition& partition, const PartitionImage& image) {
  const PartitionReport report = report_partition(world, partition, image);
  std::string text = paragraph({report.state, report.problem});
  for (const BrokerId node : image.replicas()) {
    if (node != image.leader && leading_replica(world, node, partition) != nullptr)
      text += " " + capitalized(nodes_text({node})) + " still believes that it is the leader.";
  }
  return text;
}

// The oldest record without a result holds up the others.
std::string explain_producer(LabWorld& world, const LabProducer& producer) {
  const bool lacks_metadata =
      producer.is_blocked() && producer.records().back().partition.partition < PartitionIndex(0);
  if (lacks_metadata) return producer.name() + " is waiting for the metadata of " + producer.options().topic + ".";
  const std::string blocked =
      producer.is_blocked() ? producer.name() + " has used up buffer.memory, so send() blocks." : "";
  const std::vector<Producer::BatchStatus> batches = producer.producer().batches();
  if (batches.empty()) return producer.is_blocked() ? blocked : explain_results(producer);
  const auto& oldest = *std::ranges::min_element(batches, {}, [](const auto& batch) { return batch.tokens.front(); });
  return paragraph({blocked, explain_batch(world, producer, oldest)});
}

std::string explain_member(LabWorld& world, const LabMember& member, const GroupHistory& group) {
  if (member.state() == LabMember::State::not_started) return member.name() + " starts with the first run.";
  if (member.state() != LabMember::State::running) {
    const bool has_failed = member.state() == LabMember::State::failed;
    const std::string error = has_failed ? " with " + std::string(error_name(member.last_error())) : "";
    return paragraph({member.name() + " " + fate_of(member) + error + ".", explain_membership(member, group)});
  }
  if (std::string work = member.activity(); !work.empty()) return work;
  std::vector<std::string> names;
  for (const GroupConsumer::Progress& progress : member.consumer()->progress()) {
    if (std::string text = explain_position(world, member, progress); !text.empty()) return text;
    names.push_back(progress.partition.text());
  }
  if (names.empty()) return explain_unassigned(member, group);
  return member.name() + " is at the high watermark of " + join_list(names) + ", so it has nothing more to read.";
}

// A busy member is described by its work. Of the partitions that nobody reads, only the first is explained.
std::string explain_group(const GroupHistory& group) {
  std::map<std::string, std::vector<std::string>> partitions_of_members;
  std::map<std::string, std::string> activities;
  std::string unread;
  for (const TopicPartition& partition : group.partitions()) {
    if (const LabMember* owner = running_owner(partition, group)) {
      partitions_of_members[owner->name()].push_back(partition.text());
      activities[owner->name()] = owner->activity();
    } else if (unread.empty()) {
      unread = explain_unread(partition, group);
    }
  }
  std::string text;
  for (const auto& [name, partitions] : partitions_of_members) {
    const std::string& activity = activities[name];
    text = paragraph({text, activity.empty() ? name + " is reading " + join_list(partitions) + "." : activity});
  }
  return paragraph({text, unread});
}

}  // namespace ottla::sim
