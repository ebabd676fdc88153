// The topology of a Kafka Streams application, and the tasks and internal topics that follow from it. Pure functions.
//
//   1. A repartition topic without a partition count gets that of the widest input of any subtopology that writes it.
//   2. Copartitioned topics are made equal. Source topics and fixed counts decide and must agree, else the largest wins.
//   3. A subtopology has as many tasks as its widest input has partitions. A changelog has a partition for each task.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace ottla {

using KeyValues = std::vector<std::pair<std::string, std::string>>;

// A repartition topic or a changelog.
struct StreamsTopic {
  std::string name;
  int32_t partition_count = 0;     // 0: it follows from the topology
  int16_t replication_factor = 0;  // 0 or -1: the cluster's default
  KeyValues configs = {};
  friend bool operator==(const StreamsTopic&, const StreamsTopic&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(name, configs); }
};

struct Subtopology {
  // Inputs that need the same partition count. Each is an index into the subtopology's list of the same name.
  struct Copartition {
    std::vector<int16_t> sources;
    std::vector<int16_t> repartition_sources;
    friend bool operator==(const Copartition&, const Copartition&) = default;
    [[nodiscard]] auto owned_parts() const { return std::tie(sources, repartition_sources); }
  };

  std::string id;
  std::vector<std::string> sources = {};
  std::vector<StreamsTopic> repartition_sources = {};
  std::vector<std::string> repartition_sinks = {};
  std::vector<StreamsTopic> changelogs = {};
  std::vector<Copartition> copartitions = {};

  // The names of its sources and repartition sources.
  [[nodiscard]] std::vector<std::string_view> inputs() const;
  friend bool operator==(const Subtopology&, const Subtopology&) = default;
  [[nodiscard]] auto owned_parts() const {
    return std::tie(id, sources, repartition_sources, repartition_sinks, changelogs, copartitions);
  }
};

struct Topology {
  int32_t epoch = 0;
  std::vector<Subtopology> subtopologies;  // ascending by id

  [[nodiscard]] const Subtopology* find(std::string_view id) const;
  [[nodiscard]] std::set<std::string_view> topics() const;
  // By input topic. In a valid topology each has one reader.
  [[nodiscard]] std::map<std::string_view, const Subtopology*> readers() const;
  friend bool operator==(const Topology&, const Topology&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(subtopologies); }
};

// Why no cluster could run the topology, as a sentence. Nothing: it is valid.
std::optional<std::string> validate_topology(const Topology& topology);

// A condition of a group that its members are told with every heartbeat. The numbers are the protocol's.
struct StreamsStatus {
  enum class Code : int8_t {
    stale_topology = 0,
    missing_source_topics = 1,
    incorrectly_partitioned_topics = 2,
    missing_internal_topics = 3,
    shutdown_application = 4,
    assignment_delayed = 5
  };
  Code code = Code::stale_topology;
  std::string detail;
};

// A topology on a cluster. The counts are empty if source topics are missing, or if partition counts do not fit.
struct ConfiguredTopology {
  std::optional<StreamsStatus> problem;                               // nothing: its tasks can run
  std::vector<int32_t> task_counts = {};                              // for each subtopology
  std::map<std::string, int32_t, std::less<>> partition_counts = {};  // of all inputs and changelogs
  std::vector<StreamsTopic> missing = {};                             // the topics to create, with their counts
  [[nodiscard]] auto owned_parts() const { return std::tie(task_counts, partition_counts, missing); }
};

// `topology` is valid. `partition_count` returns 0 for a topic that does not exist.
ConfiguredTopology configure_topology(const Topology& topology,
                                      const std::function<int32_t(std::string_view topic)>& partition_count);

}  // namespace ottla
