#include "core/sim/lab/recording/recorder.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace ottla::sim {

Recorder::Recorder(Lab& lab)
    : lab_(lab),
      messages_(lab.world(), recording_),
      nodes_(lab.world(), recording_),
      timers_(lab, recording_),
      node_turns_(lab.world().node_count()) {
  messages_.on_client_message = [this](const std::string& client, BrokerId node, const MessageSummary& message) {
    for (GroupRecorder& group : groups_) group.on_message(client, node, message);
    for (PartitionRecorder& partition : partitions_) partition.on_message(node, message);
  };
  messages_.is_dead = [this](const std::string& client) {
    return std::ranges::any_of(
        lab_.members(), [&](const auto& member) { return member->name() == client && member->consumer() == nullptr; });
  };
}

void Recorder::sample() {
  if (lab_.world().has_begun()) sample_state(false);
  messages_.sample();
}

// Most steps change the state, and get their sentence from that.
void Recorder::on_step(const std::string& line) {
  if (!lab_.world().has_begun()) return;
  recording_.advance_to(lab_.now());
  Step step(line);
  const std::string subject = step.optional_word().value_or("");
  const std::string before = step.text("before", "");
  std::string text;
  if (step.command() == "drop") text = subject + " loses its connections";
  if (step.command() == "topic") text = "The topic " + subject + " is created";
  if (step.command() == "stop" && subject.starts_with("producer-")) text = subject + " stops sending";
  if (step.command() == "kill" && !before.empty()) text = subject + " will die before its next " + before;
  if (step.command() == "refuse") {
    text = (subject.contains(',') ? "Each of the nodes " : "Node ") + subject +
           " will refuse its next Produce request, with an injected error";
  }
  if (!text.empty()) recording_.add_event("step", Layer::steps, Tone::neutral, text);
  sample_state(true);
  messages_.sample();
  messages_.on_step();
}

bool Recorder::add_new_recorders() {
  const size_t count = partitions_.size() + producers_.size() + groups_.size();
  if (count == lab_.histories().size() + lab_.producers().size() + lab_.groups().size()) return false;
  for (const TopicHistory& history : lab_.histories() | std::views::drop(partitions_.size()))
    partitions_.emplace_back(lab_.world(), recording_, history.partition());
  for (const LabProducer& producer : lab_.producers() | std::views::drop(producers_.size()))
    producers_.emplace_back(lab_, recording_, producer);
  for (const GroupHistory& group : lab_.groups() | std::views::drop(groups_.size()))
    groups_.emplace_back(lab_, recording_, group);
  return true;
}

void Recorder::sample_state(bool is_everything) {
  LabWorld& world = lab_.world();
  recording_.advance_to(world.now());
  const bool is_first = image_ == nullptr;
  std::vector<BrokerId> turned;
  for (const BrokerId node : all_nodes(world)) {
    const uint64_t turns = world.machine(node).turn_count();
    if (std::exchange(node_turns_[World::index_of(node)], turns) != turns) turned.push_back(node);
  }
  uint64_t client_turns = 0;
  for (const SimClient& client : world.world().clients()) client_turns += client.turn_count();
  const bool has_client_turned = std::exchange(client_turns_, client_turns) != client_turns;
  is_everything |= add_new_recorders() || is_first;
  if (!is_everything && turned.empty() && !has_client_turned) return;

  if (is_everything) nodes_.sample_links();
  const bool has_new_metadata = std::exchange(image_, world.image()) != world.image() || is_everything;
  if (has_new_metadata) turned = all_nodes(world) | std::ranges::to<std::vector>();
  for (const BrokerId node : turned) nodes_.sample(node);
  for (ProducerRecorder& producer : producers_) {
    if (has_client_turned || is_everything) producer.sample();
  }
  for (PartitionRecorder& partition : partitions_) {
    if (has_new_metadata) partition.sample_metadata();
    for (const BrokerId node : turned) partition.sample_replica(node);
    partition.sample_explanation();
  }
  for (ProducerRecorder& producer : producers_) {
    producer.sample_losses();
    producer.sample_explanation();
  }
  for (GroupRecorder& group : groups_) group.sample();
  timers_.sample();
  if (is_first) recording_.forget_events();
}

void Recorder::finish(JsonFields& result) {
  sample_state(true);
  recording_.finish(result);
  messages_.finish(result);
}

}  // namespace ottla::sim
