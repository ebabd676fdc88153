#include "core/sim/lab/recording/group_recorder.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/topic_name.h"
#include "core/sim/lab/explain.h"
#include "core/sim/lab/lab_worker.h"
#include "core/sim/lab/recording/recording_limits.h"

namespace ottla::sim {

namespace {

struct MemberStateWords {
  const char* name;
  const char* event;
  Tone tone;
};

MemberStateWords words_of_member(const LabMember& member) {
  using enum LabMember::State;
  switch (member.state()) {
    case not_started:
    case running: return {"running", "starts", Tone::neutral};
    case paused: return {"paused", "is paused", Tone::bad};
    case killed: return {"killed", "is killed", Tone::bad};
    case has_left: return {"left", "closes, and leaves its group", Tone::neutral};
    case failed: return {"failed", "ends with an error", Tone::bad};
  }
  OTTLA_UNREACHABLE("a state without a text");
}

}  // namespace

std::string owner_of_client(std::string name) {
  if (name.ends_with("-writes")) name.resize(name.rfind('-'));
  const size_t mark = name.find_last_of("'-");
  return mark != name.npos && name[mark] == '\'' ? name.substr(0, mark) : name;
}

BrokerId coordinator_node(LabWorld& world) {
  const TopicPartition offsets{std::string(kOffsetsTopic), PartitionIndex(0)};
  const Broker* leader = world.leader_of(offsets);
  if (leader == nullptr || BrokerView(*leader).groups() == nullptr) return kNoBroker;
  return world.image()->find_partition(offsets.topic, offsets.partition)->leader;
}

void GroupRecorder::sample() {
  for (const auto& member : lab_.members()) {
    if (member->membership().group == group_.group()) sample_member(*member);
  }
  sample_coordinator();
  state().set("explanation", explain_group(group_));
}

// While there is no coordinator, the members and the commits stay as they were.
void GroupRecorder::sample_coordinator() {
  const BrokerId node = coordinator_node(lab_.world());
  state().set("coordinator", node);
  if (node == kNoBroker) return;
  for (const TopicPartition& partition : group_.partitions()) {
    recording_.add_work(2 + members_.size() / 4);
    state()["committed"].set(partition.text(), group_.committed(partition));
  }
  const std::vector<std::string> joined = group_.members();
  for (const auto& [name, known] : members_) {
    const bool has_joined = std::ranges::contains(joined, name);
    if (!state()["members"][name].set("joined", has_joined)) continue;
    recording_.add_event("member", Layer::groups, Tone::neutral,
                         has_joined ? name + " has joined the group " + group_.group()
                                    : "The coordinator has removed " + name + " from the group");
  }
}

void GroupRecorder::sample_member(const LabMember& member) {
  recording_.add_work(3);
  StateObject& fields = state()["members"][member.name()];
  if (members_.try_emplace(member.name()).second) {
    fields.set("kind", member.kind());
    fields.set("topic", member.membership().topic);
    fields.set("rack", member.membership().consumer.fetcher.rack);
    if (member.kind() == std::string_view("worker")) {
      const LabWorker::Options& options = static_cast<const LabWorker&>(member).options();
      StateObject& producer = recording_.state()["producers"][member.name()];
      producer.set("topic", options.target);
      producer.set("acks", options.producer.acks == -1 ? "all" : std::to_string(options.producer.acks));
    }
  }
  if (member.kind() == std::string_view("consumer")) sample_pace(member);
  sample_processed(member, fields);
  const MemberStateWords words = words_of_member(member);
  const bool was_paused = std::exchange(members_[member.name()].is_paused, member.state() == LabMember::State::paused);
  if (fields.set("state", words.name)) {
    const bool has_failed = member.state() == LabMember::State::failed;
    recording_.add_event(
        "client", Layer::steps, words.tone,
        member.name() + " " +
            (was_paused && member.state() == LabMember::State::running ? "is running again" : words.event) +
            (has_failed ? ": " + std::string(error_name(member.last_error())) : ""));
  }
  fields.set("error", member.last_error());
  sample_assignment(member, fields);
  fields.set("explanation", explain_member(lab_.world(), member, group_));
}

void GroupRecorder::sample_assignment(const LabMember& member, StateObject& fields) {
  std::set<std::string>& positioned = members_[member.name()].positioned;
  std::set<std::string> owned;
  for (const auto& progress :
       member.consumer() == nullptr ? std::vector<GroupConsumer::Progress>() : member.consumer()->progress()) {
    recording_.add_work(1);
    const std::string& name = *owned.insert(progress.partition.text()).first;
    fields["assigned"][name].set("position", progress.position);
    if (!progress.position || !positioned.insert(name).second) continue;
    recording_.add_event(
        "assigned", Layer::groups, Tone::good,
        member.name() + " reads " + name + " from offset " + std::to_string(progress.position->value()));
  }
  fields["assigned"].erase_all_but(owned);
  std::erase_if(positioned, [&](const std::string& name) {
    if (owned.contains(name)) return false;
    if (member.state() != LabMember::State::running) return true;
    recording_.add_event("revoked", Layer::groups, Tone::neutral, member.name() + " gives up " + name);
    if (!member.membership().consumer.member.classic) recording_.add_note(KafkaDifference::quick_rebalance);
    return true;
  });
}

// A slow consumer sends nothing while it works, so its first records get events.
void GroupRecorder::sample_pace(const LabMember& member) {
  KnownMember& known = members_[member.name()];
  if (known.processed_count >= kRoutineEventsMax) return;
  const std::string activity = member.activity();
  const bool was_busy = std::exchange(known.is_busy, !activity.empty());
  if (!was_busy && known.is_busy)
    recording_.add_event("busy", Layer::groups, Tone::neutral, activity.substr(0, activity.size() - 1));
  if (!was_busy || member.processed().size() == known.processed_count) return;
  const LabMember::ProcessedRecord& record = member.processed().back();
  std::string text =
      member.name() + " has processed " + recording_.records_text({recording_.record_number(record.value)});
  const Broker* leader = lab_.world().leader_of(record.partition);
  const Replica* replica = leader == nullptr ? nullptr : BrokerView(*leader).replica(record.partition);
  if (replica != nullptr && replica->ready()) {
    const int64_t lag = replica->high_watermark().value() - record.offset.value() - 1;
    if (lag > 0) text += ", and still lags behind by " + std::to_string(lag);
  }
  recording_.add_event("processed", Layer::groups, Tone::neutral, text);
}

void GroupRecorder::sample_processed(const LabMember& member, StateObject& fields) {
  std::vector<RecordNumber> repeated;
  for (size_t& index = members_[member.name()].processed_count; index < member.processed().size(); ++index) {
    const LabMember::ProcessedRecord& record = member.processed()[index];
    const RecordNumber number = recording_.record_number(record.value);
    StateObject& entry = fields["processed"][static_cast<int64_t>(index)];
    entry.set("record", number);
    entry.set("partition", record.partition.text());
    entry.set("offset", record.offset);
    if (entry.set("repeated", !processed_.insert(number).second)) repeated.push_back(number);
    recording_.add_work(3);
  }
  if (repeated.empty()) return;
  recording_.add_event(
      "repeated", Layer::groups, Tone::bad,
      member.name() + " processes " + recording_.records_text(repeated) + ", which the group has processed before");
}

void GroupRecorder::on_message(const std::string& client, BrokerId node, const MessageSummary& message) {
  if (!members_.contains(client)) return;
  if (message.kind == "Fetch" && !message.is_response) {
    StateObject& assigned = state()["members"][client]["assigned"];
    for (const std::string& partition : message.partitions) {
      if (assigned.has(partition)) assigned[partition].set("node", node);
    }
  }
  if (message.preferred_replica != kNoBroker) {
    recording_.add_event("redirect", Layer::fetch, Tone::neutral,
                         capitalized(node_text(node)) + " tells " + client + " to fetch from " +
                             node_text(message.preferred_replica) + ", which is in the consumer's rack");
  }
  if (message.kind != "Produce" || message.error != ErrorCode::none) return;
  constexpr std::string_view kPrefix = "invoice for ";
  for (const RecordNumber number : message.records) {
    const std::string_view value = recording_.value_of(number);
    StateObject& record = recording_.record(number);
    record.set("producer", client);
    record.set("state", message.is_response ? "acknowledged" : "sent");
    if (value.starts_with(kPrefix)) record.set("source", recording_.record_number(value.substr(kPrefix.size())));
  }
}

}  // namespace ottla::sim
