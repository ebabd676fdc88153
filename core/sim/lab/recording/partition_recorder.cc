#include "core/sim/lab/recording/partition_recorder.h"

#include <algorithm>
#include <utility>

#include "core/replication/replica/durability_policy.h"
#include "core/sim/lab/explain.h"
#include "core/sim/lab/recording/recording_limits.h"

namespace ottla::sim {

const PartitionImage* PartitionRecorder::image() const {
  return world_.image()->find_partition(partition_.topic, partition_.partition);
}

void PartitionRecorder::sample_metadata() {
  const PartitionImage* now = image();
  if (now == nullptr) return;
  recording_.add_work(2);
  const bool is_new = state().set("topic", partition_.topic);
  state().set("index", partition_.partition);
  state().set("epoch", now->leader_epoch);
  if (state().set("leader", now->leader) && !is_new) add_leader_event(*now);
  leader_ = now->leader;

  std::erase_if(replicas_, [&](const auto& replica) {
    return !now->has_replica(replica.first) && state()["replicas"].erase(std::to_string(replica.first.value()));
  });
  for (const BrokerId node : now->replicas()) {
    const bool is_known = !replicas_.try_emplace(node).second;
    const bool is_in_isr = std::ranges::contains(now->isr(), node);
    if (!state()["replicas"][node.value()].set("in_isr", is_in_isr) || !is_known) continue;
    recording_.add_event(
        "isr", Layer::replication, is_in_isr ? Tone::good : Tone::bad,
        capitalized(node_text(node)) + (is_in_isr ? " has joined" : " has left") + " the ISR of " + name_);
  }
  const Broker* leader = world_.leader_of(partition_);
  if (const TopicImage* topic = leader == nullptr ? nullptr : leader->image()->find_topic(partition_.topic)) {
    const int32_t min_isr = BrokerView(*leader).min_isr(*topic);
    state().set("min_isr", effective_min_isr(min_isr, now->replicas().size(), now->adding().size()));
  }
}

void PartitionRecorder::add_leader_event(const PartitionImage& image) {
  if (image.leader == kNoBroker)
    return recording_.add_event("leader", Layer::replication, Tone::bad, name_ + " has lost its leader");
  recording_.add_event("leader", Layer::replication, Tone::good,
                       capitalized(node_text(image.leader)) + " now leads " + name_);
  const bool was_healthy = leader_ != kNoBroker && world_.state(leader_) == LabWorld::NodeState::running &&
                           std::ranges::contains(image.isr(), leader_);
  if (was_healthy && image.leader == image.replicas().front()) recording_.add_note(KafkaDifference::preferred_leader);
}

void PartitionRecorder::sample_explanation() {
  recording_.add_work(2 + replicas_.size());
  if (const PartitionImage* now = image()) state().set("explanation", explain_partition(world_, partition_, *now));
}

// The offsets of a node that is down stay as they were, except for what a power cut has taken.
void PartitionRecorder::sample_replica(BrokerId node) {
  const auto found = replicas_.find(node);
  if (found == replicas_.end()) return;
  recording_.add_work(3);
  KnownReplica& known = found->second;
  StateObject& fields = state()["replicas"][node.value()];
  SimMachine& machine = world_.machine(node);
  if (std::exchange(known.had_power, machine.has_power()) && !machine.has_power()) {
    std::vector<RecordNumber> records;
    for (const auto& [offset, entry] : known.copy.drop_unsynced(machine, partition_, fields).removed) {
      if (entry.record != 0) records.push_back(entry.record);
    }
    fields.set("log_end", known.copy.end());
    if (known.high_watermark > known.copy.end()) fields.set("high_watermark", known.copy.end());
    add_event("unsynced", Layer::disk, Tone::bad, records, capitalized(node_text(node)) + " had ",
              " only in its page cache");
  }
  const Replica* replica = machine.running() ? BrokerView(machine.broker()).replica(partition_) : nullptr;
  known.was_running &= machine.running();
  if (replica == nullptr || !replica->ready()) {
    const bool has_failed = replica != nullptr && replica->state() == ReplicaState::failed;
    fields.set("role", has_failed ? "failed" : machine.running() ? "starting" : "none");
    return;
  }
  fields.set("role", replica->is_leader() ? "leader" : "follower");
  fields.set("epoch", replica->leader_epoch());
  fields.set("log_start", replica->log_start());
  fields.set("log_end", replica->log_end());
  fields.set("synced_end", replica->log().durability.synced_end());
  fields.set("high_watermark", replica->high_watermark());
  const ReplicaCopy::Change change = known.copy.update(recording_, machine, replica->log(), fields);
  const bool has_restarted = !std::exchange(known.was_running, true);
  if (replica->is_leader() && !has_restarted) add_append_events(known.copy, change);
  if (!change.removed.empty()) add_removal_events(node, *replica, change.removed, has_restarted);
  add_progress_events(node, *replica, has_restarted);
}

void PartitionRecorder::add_progress_events(BrokerId node, const Replica& replica, bool has_restarted) {
  KnownReplica& known = replicas_.at(node);
  const Offset watermark = std::exchange(known.high_watermark, replica.high_watermark());
  const Offset synced_end = std::exchange(known.synced_end, replica.log().durability.synced_end());
  if (has_restarted && replica.is_leader()) {
    add_event("watermark", Layer::replication, Tone::neutral,
              known.copy.records_between(known.high_watermark, watermark), capitalized(node_text(node)) + " still has ",
              ", but its high watermark starts lower, until the followers confirm again");
  }
  if (has_restarted || known.synced_end <= synced_end || ++known.sync_count > kRoutineEventsMax) return;
  add_event("synced", Layer::disk, Tone::good, known.copy.records_between(synced_end, known.synced_end),
            capitalized(node_text(node)) + " has synced ", " to its disk");
}

void PartitionRecorder::on_message(BrokerId node, const MessageSummary& message) {
  const auto found = replicas_.find(node);
  if (message.kind != "Produce" || found == replicas_.end() || !std::ranges::contains(message.partitions, name_))
    return;
  KnownReplica& known = found->second;
  recording_.add_work(message.records.size() / 16);
  std::vector<RecordNumber> recognized;
  for (const RecordNumber record : message.records) {
    if (!message.is_response) {
      known.resent.erase(record);
      if (known.copy.contains(record)) known.resent.insert(record);
    } else if (known.resent.erase(record) > 0 && message.error == ErrorCode::none && known.copy.has_once(record)) {
      recognized.push_back(record);
    }
  }
  add_event("recognized", Layer::produce, Tone::good, recognized,
            capitalized(node_text(node)) + " recognizes the retry of ", ", and stores no second copy");
}

void PartitionRecorder::add_event(const char* kind, Layer layer, Tone tone, const std::vector<RecordNumber>& records,
                                  const std::string& before, const std::string& after) {
  if (!records.empty()) recording_.add_event(kind, layer, tone, before + recording_.records_text(records) + after);
}

void PartitionRecorder::add_append_events(const ReplicaCopy& copy, const ReplicaCopy::Change& change) {
  std::vector<RecordNumber> duplicates;
  std::vector<RecordNumber> late;
  for (const Offset offset : change.appended) {
    const ReplicaCopy::Entry& entry = copy.entries().at(offset);
    if (entry.record == 0) continue;
    if (entry.is_duplicate) duplicates.push_back(entry.record);
    // The values of one producer differ only in their last number: "order 2.17".
    const std::string& value = recording_.value_of(entry.record);
    auto& [newest_offset, newest] = newest_[value.substr(0, value.find_last_of(" ."))];
    // A former leader may have had a newer record that this one lacks.
    const auto earlier = newest_offset < offset ? copy.entries().find(newest_offset) : copy.entries().end();
    if (earlier == copy.entries().end() || earlier->second.record != newest || entry.record >= newest) {
      newest_offset = offset;
      newest = entry.record;
    } else if (!entry.is_duplicate && value.starts_with("order")) {
      late.push_back(entry.record);
    }
  }
  add_event("duplicate", Layer::produce, Tone::bad, duplicates, "The leader has stored ", " a second time");
  add_event("reordered", Layer::produce, Tone::bad, late, "The leader has stored ", " after a later record");
  add_event("committed", Layer::transactions, Tone::good, change.committed, "The transaction with ", " is committed");
  add_event("aborted", Layer::transactions, Tone::bad, change.aborted,
            "The coordinator has aborted the transaction with ", "");
}

void PartitionRecorder::add_removal_events(BrokerId node, const Replica& replica, const ReplicaCopy::Entries& removed,
                                           bool has_restarted) {
  const ReplicaCopy& copy = replicas_.at(node).copy;
  std::vector<RecordNumber> expired;
  std::vector<RecordNumber> compacted;
  std::vector<RecordNumber> truncated;
  for (const auto& [offset, entry] : removed) {
    if (entry.record == 0) continue;
    const bool is_truncated = offset >= replica.log_end() || copy.entries().contains(offset);
    (offset < replica.log_start() ? expired : is_truncated ? truncated : compacted).push_back(entry.record);
    if (replica.is_leader() && !is_truncated && !copy.contains(entry.record))
      recording_.record(entry.record).set("state", "deleted");
  }
  const std::string name = capitalized(node_text(node));
  has_restarted ? add_event("truncated", Layer::disk, Tone::bad, truncated, name + " has come back without ", "")
                : add_event("truncated", Layer::replication, Tone::bad, truncated, name + " has removed ",
                            ", so that its log matches the leader's");
  if (!replica.is_leader()) return;
  add_event("deleted", Layer::disk, Tone::neutral, expired, "Retention has deleted ", " from " + name_);
  add_event("compacted", Layer::disk, Tone::neutral, compacted, "Compaction has removed ", " from " + name_);
}

}  // namespace ottla::sim
