#include "core/coordinators/group/streams/topology.h"

#include <algorithm>
#include <queue>

#include "core/foundation/model/limits/groups.h"
#include "core/foundation/model/quoted.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {

std::vector<std::string_view> Subtopology::inputs() const {
  std::vector<std::string_view> names(sources.begin(), sources.end());
  for (const StreamsTopic& topic : repartition_sources) names.emplace_back(topic.name);
  return names;
}

std::map<std::string_view, const Subtopology*> Topology::readers() const {
  std::map<std::string_view, const Subtopology*> by_topic;
  for (const Subtopology& part : subtopologies) {
    for (const std::string_view name : part.inputs()) by_topic.emplace(name, &part);
  }
  return by_topic;
}

const Subtopology* Topology::find(std::string_view id) const {
  const auto found = std::ranges::lower_bound(subtopologies, id, {}, &Subtopology::id);
  return found != subtopologies.end() && found->id == id ? &*found : nullptr;
}

std::set<std::string_view> Topology::topics() const {
  std::set<std::string_view> names;
  for (const Subtopology& part : subtopologies) {
    for (const std::string_view name : part.inputs()) names.insert(name);
    names.insert(part.repartition_sinks.begin(), part.repartition_sinks.end());
    for (const StreamsTopic& topic : part.changelogs) names.insert(topic.name);
  }
  return names;
}

namespace {

using PartitionCountOf = std::function<int32_t(std::string_view)>;

struct TopologyInput {
  int32_t count = 0;      // 0: not known
  bool is_fixed = false;  // it is a source topic, or the topology has its count
  const Subtopology* reader = nullptr;
  std::vector<std::string_view> copartitioned;
};
using TopologyInputs = std::map<std::string_view, TopologyInput>;

void link_copartitioned(const Subtopology& part, const Subtopology::Copartition& group, TopologyInputs& inputs) {
  std::vector<std::string_view> names;
  for (const int16_t at : group.sources) names.emplace_back(part.sources[at]);
  for (const int16_t at : group.repartition_sources) names.emplace_back(part.repartition_sources[at].name);
  for (size_t i = 1; i < names.size(); ++i) {
    inputs[names[i - 1]].copartitioned.push_back(names[i]);
    inputs[names[i]].copartitioned.push_back(names[i - 1]);
  }
}

// Counts flow downstream, the largest first. So the first count that reaches a topic is final, also in the cycle that a
// foreign-key join makes.
void propagate_counts(TopologyInputs& inputs) {
  std::priority_queue<std::pair<int32_t, std::string_view>> known;
  for (const auto& [name, input] : inputs) {
    if (input.is_fixed) known.emplace(input.count, name);
  }
  std::set<std::string_view> reached;
  while (!known.empty()) {
    const auto [count, name] = known.top();
    known.pop();
    const Subtopology* reader = inputs[name].reader;
    if (!reached.insert(reader->id).second) continue;
    for (const std::string& sink : reader->repartition_sinks) {
      const auto written = inputs.find(sink);
      if (written == inputs.end() || written->second.count != 0) continue;
      written->second.count = count;
      known.emplace(count, sink);
    }
  }
}

// All source topics exist.
TopologyInputs inputs_of(const Topology& topology, const PartitionCountOf& partition_count) {
  TopologyInputs inputs;
  for (const Subtopology& part : topology.subtopologies) {
    const auto add = [&](std::string_view name, int32_t count) {
      inputs[name] = {.count = count, .is_fixed = count > 0, .reader = &part, .copartitioned = {}};
    };
    for (const std::string& name : part.sources) add(name, partition_count(name));
    for (const StreamsTopic& topic : part.repartition_sources) add(topic.name, topic.partition_count);
    for (const Subtopology::Copartition& group : part.copartitions) link_copartitioned(part, group, inputs);
  }
  propagate_counts(inputs);
  return inputs;
}

// Returns why that is impossible. Groups that have a topic in common count as one.
std::optional<std::string> equalize_copartitioned(TopologyInputs& inputs) {
  std::set<std::string_view> seen;
  for (const auto& entry : inputs) {
    if (!seen.insert(entry.first).second) continue;
    std::vector<std::string_view> group{entry.first};
    for (size_t i = 0; i < group.size(); ++i) {
      for (const std::string_view other : inputs[group[i]].copartitioned) {
        if (seen.insert(other).second) group.push_back(other);
      }
    }
    const std::string_view decides = std::ranges::max(
        group, {}, [&](std::string_view name) { return std::pair(inputs[name].is_fixed, inputs[name].count); });
    const int32_t count = inputs[decides].count;
    for (const std::string_view name : group) {
      TopologyInput& input = inputs[name];
      if (input.is_fixed && input.count != count) {
        return "The topics " + std::string(decides) + " and " + std::string(name) +
               " must have the same number of partitions, but have " + std::to_string(count) + " and " +
               std::to_string(input.count) + ".";
      }
      input.count = count;
    }
  }
  return std::nullopt;
}

// "a, b, c and 7 more"
std::string first_names(const std::set<std::string_view>& names) {
  constexpr size_t kNamedMax = 3;
  std::string text;
  size_t count = 0;
  for (const std::string_view name : names) {
    if (count == kNamedMax) return text + " and " + std::to_string(names.size() - count) + " more";
    text.append(count++ == 0 ? "" : ", ").append(name);
  }
  return text;
}

ConfiguredTopology incorrectly_partitioned(std::string why) {
  return {.problem = StreamsStatus{StreamsStatus::Code::incorrectly_partitioned_topics, std::move(why)}};
}

ConfiguredTopology count_tasks(const Topology& topology, const TopologyInputs& inputs) {
  ConfiguredTopology configured;
  for (const auto& [name, input] : inputs) configured.partition_counts.emplace(name, input.count);
  size_t total = 0;
  for (const Subtopology& part : topology.subtopologies) {
    int32_t& tasks = configured.task_counts.emplace_back(0);
    for (const std::string_view name : part.inputs()) tasks = std::max(tasks, inputs.at(name).count);
    total += static_cast<size_t>(tasks);
    for (const StreamsTopic& changelog : part.changelogs) {
      if (inputs.contains(changelog.name)) continue;  // a table may use its source topic as its changelog
      int32_t& count = configured.partition_counts[changelog.name];
      count = std::max(count, tasks);
    }
  }
  if (total <= limits::kStreamsTasksMax) return configured;
  return incorrectly_partitioned("The topics' partitions result in " + std::to_string(total) +
                                 " tasks. A group may have at most " + std::to_string(limits::kStreamsTasksMax) + ".");
}

ConfiguredTopology check_internal_topics(const Topology& topology, ConfiguredTopology configured,
                                         const PartitionCountOf& partition_count) {
  std::map<std::string_view, const StreamsTopic*> internal;
  for (const Subtopology& part : topology.subtopologies) {
    for (const StreamsTopic& topic : part.repartition_sources) internal.emplace(topic.name, &topic);
    for (const StreamsTopic& topic : part.changelogs) internal.emplace(topic.name, &topic);
  }
  std::set<std::string_view> missing;
  for (const auto& [name, topic] : internal) {
    const int32_t needed = configured.partition_counts.at(topic->name);
    const int32_t found = partition_count(name);
    if (found == needed) continue;
    if (found != 0) {
      return incorrectly_partitioned("The internal topic " + topic->name + " has " + std::to_string(found) +
                                     " partitions, but the topology needs " + std::to_string(needed) + ".");
    }
    missing.insert(name);
    configured.missing.emplace_back(*topic).partition_count = needed;
  }
  if (missing.empty()) return configured;
  configured.problem = {StreamsStatus::Code::missing_internal_topics,
                        "Internal topics are missing: " + first_names(missing)};
  return configured;
}

// The result completes a sentence about the subtopology.
std::optional<std::string> validate_subtopology(const Subtopology& part) {
  if (part.id.size() > limits::kSubtopologyIdSizeMax)
    return "needs an id of at most " + std::to_string(limits::kSubtopologyIdSizeMax) + " bytes.";
  if (part.inputs().empty()) return "reads no topic.";
  for (const StreamsTopic& topic : part.changelogs) {
    if (topic.partition_count != 0)
      return "gives the changelog " + topic.name + " a partition count. It must be 0, since the tasks decide it.";
  }
  for (const StreamsTopic& topic : part.repartition_sources) {
    if (topic.partition_count < 0) return "gives " + topic.name + " a negative partition count.";
  }
  const auto are_below = [](const std::vector<int16_t>& places, size_t end) {
    return std::ranges::all_of(places, [&](int16_t at) { return at >= 0 && static_cast<size_t>(at) < end; });
  };
  for (const Subtopology::Copartition& group : part.copartitions) {
    if (!are_below(group.sources, part.sources.size()) ||
        !are_below(group.repartition_sources, part.repartition_sources.size())) {
      return "has a copartition group with an index outside its lists of topics.";
    }
  }
  return std::nullopt;
}

bool is_too_large(const Topology& topology) {
  size_t count = 0;
  size_t config_count = 0;
  for (const Subtopology& part : topology.subtopologies) {
    count +=
        part.sources.size() + part.repartition_sources.size() + part.repartition_sinks.size() + part.changelogs.size();
    for (const auto& group : part.copartitions)
      count += std::max<size_t>(1, group.sources.size() + group.repartition_sources.size());
    for (const StreamsTopic& topic : part.repartition_sources) config_count += topic.configs.size();
    for (const StreamsTopic& topic : part.changelogs) config_count += topic.configs.size();
  }
  return count > limits::kTopologyTopicsMax || config_count > limits::kTopologyConfigsMax ||
         topology.subtopologies.size() > limits::kSubtopologiesMax;
}

}  // namespace

std::optional<std::string> validate_topology(const Topology& topology) {
  if (topology.epoch < 0) return "The epoch of a topology cannot be negative.";
  if (is_too_large(topology)) {
    return "A topology may have at most " + std::to_string(limits::kSubtopologiesMax) +
           " subtopologies, which may name " + std::to_string(limits::kTopologyTopicsMax) + " topics with " +
           std::to_string(limits::kTopologyConfigsMax) + " settings in total.";
  }
  for (const std::string_view name : topology.topics()) {
    if (validate_topic_name(name)) return quoted(name) + " is not a valid topic name.";
    if (is_internal_topic(name)) return "A topology cannot use the internal topic " + std::string(name) + ".";
  }
  std::set<std::string_view> inputs;
  for (const Subtopology& part : topology.subtopologies) {
    const auto why = topology.find(part.id) == &part ? validate_subtopology(part) : "occurs twice.";
    if (why) return "The subtopology " + ottla::quoted(part.id) + " " + *why;
    for (const std::string_view name : part.inputs()) {
      if (!inputs.insert(name).second)
        return "The topic " + std::string(name) + " is read twice, but a group has only one offset for each partition.";
    }
  }
  for (const auto& [name, input] : inputs_of(topology, [](std::string_view) { return 1; })) {
    if (input.count == 0)
      return "The repartition topic " + std::string(name) + " has no partition count, and no source topic leads to it.";
  }
  return std::nullopt;
}

ConfiguredTopology configure_topology(const Topology& topology, const PartitionCountOf& partition_count) {
  std::set<std::string_view> missing;
  for (const Subtopology& part : topology.subtopologies) {
    for (const std::string& name : part.sources) {
      if (partition_count(name) == 0) missing.insert(name);
    }
  }
  if (!missing.empty()) {
    return {.problem = StreamsStatus{StreamsStatus::Code::missing_source_topics,
                                     "Source topics " + first_names(missing) + " are missing."}};
  }
  TopologyInputs inputs = inputs_of(topology, partition_count);
  if (auto why = equalize_copartitioned(inputs)) return incorrectly_partitioned(std::move(*why));
  ConfiguredTopology configured = count_tasks(topology, inputs);
  if (configured.problem) return configured;
  return check_internal_topics(topology, std::move(configured), partition_count);
}

}  // namespace ottla
