// Pure functions that derive tasks and internal topics from the topology of a Kafka Streams application.
//
//   1. A repartition topic without a partition count gets the largest count among the inputs of the subtopologies that
//      write to it.
//   2. Copartitioned topics get equal partition counts. The counts of source topics and explicit counts must agree, and
//      decide for the others. If there are none, the largest count wins.
//   3. A subtopology has as many tasks as its largest input has partitions. A changelog has a partition for each task.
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

// An internal topic of a Streams application: a repartition topic or a changelog.
struct StreamsTopic {
  std::string name;
  // A partition count of 0 means that the count is derived from the topology.
  int32_t partition_count = 0;
  // A replication factor of 0 or -1 selects the cluster's default.
  int16_t replication_factor = 0;
  KeyValues configs = {};
  friend bool operator==(const StreamsTopic&, const StreamsTopic&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(name, configs); }
};

struct Subtopology {
  // A set of input topics that need the same partition count. Each number is an index into the subtopology's list of
  // the same name.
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

  // Returns the names of the subtopology's source topics and repartition source topics.
  [[nodiscard]] std::vector<std::string_view> inputs() const;
  friend bool operator==(const Subtopology&, const Subtopology&) = default;
  [[nodiscard]] auto owned_parts() const {
    return std::tie(id, sources, repartition_sources, repartition_sinks, changelogs, copartitions);
  }
};

struct Topology {
  int32_t epoch = 0;
  // The subtopologies are sorted by id.
  std::vector<Subtopology> subtopologies;

  [[nodiscard]] const Subtopology* find(std::string_view id) const;
  [[nodiscard]] std::set<std::string_view> topics() const;
  // Maps each input topic to the subtopology that reads it. In a valid topology each input has exactly one reader.
  [[nodiscard]] std::map<std::string_view, const Subtopology*> readers() const;
  friend bool operator==(const Topology&, const Topology&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(subtopologies); }
};

// Returns a sentence that says why no cluster could run the topology, or nothing if the topology is valid.
std::optional<std::string> validate_topology(const Topology& topology);

// A condition of a group that every heartbeat response reports to the members. The protocol defines the codes.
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

// A topology applied to the topics of a cluster. The counts are empty if source topics are missing, or if partition
// counts do not match.
struct ConfiguredTopology {
  // If a problem is set, it says why the topology's tasks cannot run yet.
  std::optional<StreamsStatus> problem;
  // There is one task count for each subtopology.
  std::vector<int32_t> task_counts = {};
  // The partition counts cover all input topics and changelogs.
  std::map<std::string, int32_t, std::less<>> partition_counts = {};
  // These internal topics must still be created, with the given partition counts.
  std::vector<StreamsTopic> missing = {};
  [[nodiscard]] auto owned_parts() const { return std::tie(task_counts, partition_counts, missing); }
};

// `topology` is valid. `partition_count` returns 0 for a topic that does not exist.
ConfiguredTopology configure_topology(const Topology& topology,
                                      const std::function<int32_t(std::string_view topic)>& partition_count);

}  // namespace ottla
