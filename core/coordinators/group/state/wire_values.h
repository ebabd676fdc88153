// Converts between the in-memory state of groups and the structs of wire messages. Requests, responses and records each
// have their own struct for the same data, with the same field names. A filled struct holds views into its source value
// and into the arena.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/coordinators/group/state/consumer_state.h"
#include "core/coordinators/group/state/streams_state.h"
#include "core/protocol/wire/arena.h"

namespace ottla {

// Makes an array with one element for each value, and fills each element with `fill(element, value)`.
template <class Element, class Values, class Fill>
void fill_array(wire::Array<Element>& out, const Values& values, wire::Arena& arena, Fill&& fill) {
  const std::span<Element> elements = arena.array<Element>(values.size());
  size_t at = 0;
  for (const auto& value : values) fill(elements[at++], value);
  out = elements;
}

inline wire::Nullable<wire::String> to_nullable(const std::optional<std::string>& text) {
  if (!text) return wire::null;
  return std::string_view(*text);
}

inline void write_strings(wire::Array<wire::String>& out, const std::vector<std::string>& texts, wire::Arena& arena) {
  fill_array(out, texts, arena, [](wire::String& element, std::string_view text) { element = text; });
}
inline std::vector<std::string> read_strings(const wire::Array<wire::String>& texts) {
  return {texts.begin(), texts.end()};
}

template <class Pair>
void write_key_values(wire::Array<Pair>& out, const KeyValues& pairs, wire::Arena& arena) {
  fill_array(out, pairs, arena, [](Pair& element, const auto& pair) {
    element = {std::string_view(pair.first), std::string_view(pair.second)};
  });
}
template <class Pair>
KeyValues read_key_values(const wire::Array<Pair>& pairs) {
  KeyValues read;
  for (const Pair& pair : pairs) read.emplace_back(pair.key.view(), pair.value.view());
  return read;
}

// --- Members

template <class Out, class Member>
void write_client(Out& out, const Member& member) {
  out.instance_id = to_nullable(member.instance);
  out.rack_id = to_nullable(member.rack);
  out.client_id = std::string_view(member.client_id);
  out.client_host = std::string_view(member.client_host);
}

template <class Out>
void write_consumer_member(Out& out, const ConsumerMember& member, wire::Arena& arena) {
  write_client(out, member);
  write_strings(out.subscribed_topic_names, member.topics, arena);
  out.subscribed_topic_regex = to_nullable(member.pattern);
}

template <class Endpoint>
void write_endpoint(wire::Nullable<Endpoint>& out, const StreamsMember::Endpoint& endpoint, wire::Arena& arena) {
  out = arena.make<Endpoint>({std::string_view(endpoint.host), endpoint.port});
}
template <class Out>
void write_streams_member(Out& out, const StreamsMember& member, wire::Arena& arena) {
  write_client(out, member);
  out.topology_epoch = member.topology_epoch;
  out.process_id = std::string_view(member.process);
  if (member.endpoint) write_endpoint(out.user_endpoint, *member.endpoint, arena);
  write_key_values(out.client_tags, member.tags, arena);
}

// --- Assignments. Messages have a list of partition numbers for each topic, or for each subtopology and role.

// Makes one list of partition numbers for each run of units with the same `key`. `fill(list, run)` sets the list's
// other fields.
template <class List, class Unit, class Key, class Fill>
wire::Array<List> lists_by(Key Unit::* key, std::span<const Unit> units, wire::Arena& arena, Fill&& fill) {
  std::vector<std::span<const Unit>> runs;
  for (size_t start = 0, end = 0; start < units.size(); start = end) {
    while (end < units.size() && units[end].*key == units[start].*key) ++end;
    runs.push_back(units.subspan(start, end - start));
  }
  wire::Array<List> lists;
  fill_array(lists, runs, arena, [&](List& list, std::span<const Unit> run) {
    fill_array(list.partitions, run, arena, [](int32_t& index, const Unit& unit) { index = unit.partition.value(); });
    fill(list, run);
  });
  return lists;
}

struct NoFurtherFields {
  void operator()(const auto& /*list*/, const auto& /*run*/) const {}
};

template <class List, class Fill = NoFurtherFields>
wire::Array<List> partition_lists(const Partitions& partitions, wire::Arena& arena, Fill fill = {}) {
  return lists_by<List>(&AssignedPartition::topic, std::span(partitions), arena, [&](List& list, auto run) {
    list.topic_id = run.front().topic;
    fill(list, run);
  });
}
template <class List, class Fill = NoFurtherFields>
wire::Array<List> task_lists(const Tasks& tasks, TaskRole role, wire::Arena& arena, Fill fill = {}) {
  return lists_by<List>(&AssignedTask::subtopology, tasks_in_role(tasks, role), arena, [&](List& list, auto run) {
    list.subtopology_id = std::string_view(run.front().subtopology);
    fill(list, run);
  });
}
template <class List, class Out>
void write_tasks(Out& out, const Tasks& tasks, wire::Arena& arena) {
  out.active_tasks = task_lists<List>(tasks, TaskRole::active, arena);
  out.standby_tasks = task_lists<List>(tasks, TaskRole::standby, arena);
  out.warmup_tasks = wire::Array<List>();
}

// Reads lists of partition numbers into a sorted set. `unit_of(list, partition)` makes each partition or task.
template <class List, class UnitOf>
auto read_units(const wire::Array<List>& lists, UnitOf&& unit_of) {
  std::vector<decltype(unit_of(List(), 0))> units;
  for (const List& list : lists) {
    for (const int32_t index : list.partitions) units.push_back(unit_of(list, index));
  }
  return as_set(std::move(units));
}
struct PartitionOfList {
  AssignedPartition operator()(const auto& list, int32_t index) const { return {list.topic_id, PartitionIndex(index)}; }
};
struct TaskOfList {
  TaskRole role;
  AssignedTask operator()(const auto& list, int32_t index) const {
    return {role, std::string(list.subtopology_id.view()), PartitionIndex(index)};
  }
};
template <class List>
Partitions read_partitions(const wire::Array<List>& lists) {
  return read_units(lists, PartitionOfList());
}
template <class List>
Tasks read_tasks(const wire::Array<List>& active, const wire::Array<List>& standby) {
  return union_of(read_units(active, TaskOfList{TaskRole::active}), read_units(standby, TaskOfList{TaskRole::standby}));
}

// --- Topologies

// Reads a topology without validating it.
template <class In>
Topology read_topology(const In& in) {
  const auto read_topics = [](const auto& topics) {
    std::vector<StreamsTopic> read;
    for (const auto& topic : topics) {
      read.push_back({std::string(topic.name.view()), topic.partitions, topic.replication_factor,
                      read_key_values(topic.topic_configs)});
    }
    return read;
  };
  Topology topology{in.epoch, {}};
  for (const auto& part : in.subtopologies) {
    topology.subtopologies.push_back({.id = std::string(part.subtopology_id.view()),
                                      .sources = read_strings(part.source_topics),
                                      .repartition_sources = read_topics(part.repartition_source_topics),
                                      .repartition_sinks = read_strings(part.repartition_sink_topics),
                                      .changelogs = read_topics(part.state_changelog_topics)});
    for (const auto& group : part.copartition_groups) {
      Subtopology::Copartition& added = topology.subtopologies.back().copartitions.emplace_back();
      added.sources.assign(group.source_topics.begin(), group.source_topics.end());
      added.repartition_sources.assign(group.repartition_source_topics.begin(), group.repartition_source_topics.end());
    }
  }
  std::ranges::stable_sort(topology.subtopologies, {}, &Subtopology::id);
  return topology;
}

// If `configured` is given, the internal topics get their partition counts from it.
template <class Out>
wire::Array<Out> subtopology_list(const Topology& topology, wire::Arena& arena,
                                  const ConfiguredTopology* configured = nullptr) {
  const auto write_topic = [&](auto& out, const StreamsTopic& topic) {
    out.name = std::string_view(topic.name);
    out.partitions = configured == nullptr ? topic.partition_count : configured->partition_counts.at(topic.name);
    out.replication_factor = topic.replication_factor;
    write_key_values(out.topic_configs, topic.configs, arena);
  };
  wire::Array<Out> list;
  fill_array(list, topology.subtopologies, arena, [&](Out& out, const Subtopology& part) {
    out.subtopology_id = std::string_view(part.id);
    write_strings(out.source_topics, part.sources, arena);
    write_strings(out.repartition_sink_topics, part.repartition_sinks, arena);
    fill_array(out.repartition_source_topics, part.repartition_sources, arena, write_topic);
    fill_array(out.state_changelog_topics, part.changelogs, arena, write_topic);
    if constexpr (requires { &Out::copartition_groups; }) {
      fill_array(out.copartition_groups, part.copartitions, arena, [](auto& element, const auto& group) {
        element.source_topics = group.sources;
        element.repartition_source_topics = group.repartition_sources;
      });
    }
  });
  return list;
}

}  // namespace ottla
