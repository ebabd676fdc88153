#include "core/coordinators/group/streams/topology.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/foundation/base/prng.h"
#include "core/foundation/model/limits/groups.h"

namespace ottla::topology_test {
namespace {

using Counts = std::map<std::string, int32_t, std::less<>>;

ConfiguredTopology configure(const Topology& topology, Counts existing) {
  EXPECT_EQ(validate_topology(topology), std::nullopt);
  return configure_topology(topology, [&](std::string_view name) { return existing[std::string(name)]; });
}

std::string problem_of(const Topology& topology, const Counts& existing) {
  const auto problem = configure(topology, existing).problem;
  return problem ? std::to_string(static_cast<int>(problem->code)) + " " + problem->detail : "";
}

// "left" is repartitioned, and joined with "right".
Topology join() {
  return {0,
          {{.id = "0", .sources = {"left"}, .repartition_sinks = {"keyed"}},
           {.id = "1",
            .sources = {"right"},
            .repartition_sources = {{"keyed"}},
            .changelogs = {{"log"}},
            .copartitions = {{{0}, {0}}}}}};
}

TEST(Topology, a_source_topic_decides_the_count_of_the_topics_that_are_copartitioned_with_it) {
  const ConfiguredTopology configured = configure(join(), {{"left", 8}, {"right", 3}});
  EXPECT_EQ(configured.task_counts, (std::vector{8, 3}));
  EXPECT_EQ(configured.missing, (std::vector<StreamsTopic>{{"keyed", 3}, {"log", 3}}));
}

TEST(Topology, problems_name_their_topics) {
  Topology topology = join();
  EXPECT_EQ(problem_of(topology, {}), "1 Source topics left, right are missing.");
  EXPECT_EQ(problem_of(topology, {{"left", 8}, {"right", 3}, {"log", 3}}), "3 Internal topics are missing: keyed");
  EXPECT_EQ(problem_of(topology, {{"left", 8}, {"right", 3}, {"log", 4}}),
            "2 The internal topic log has 4 partitions, but the topology needs 3.");
  EXPECT_EQ(problem_of(topology, {{"left", 20'000}, {"right", 1}}),
            "2 The topics' partitions result in 20001 tasks. A group may have at most 20000.");
  topology.subtopologies[1].repartition_sources[0].partition_count = 5;
  EXPECT_EQ(problem_of(topology, {{"left", 8}, {"right", 3}}),
            "2 The topics keyed and right must have the same number of partitions, but have 5 and 3.");
  topology.subtopologies[0].sources = {"a", "b", "c", "d"};
  EXPECT_EQ(problem_of(topology, {}), "1 Source topics a, b, c and 2 more are missing.");
}

TEST(Topology, the_cycle_of_a_foreign_key_join_is_valid) {
  Topology topology = join();
  topology.subtopologies[1].repartition_sinks = {"response"};
  topology.subtopologies[0].repartition_sources = {{"response"}};
  topology.subtopologies[0].copartitions = {{{0}, {0}}};
  EXPECT_EQ(configure(topology, {{"left", 2}, {"right", 5}}).missing,
            (std::vector<StreamsTopic>{{"keyed", 5}, {"log", 5}, {"response", 2}}));
}

TEST(Topology, a_source_topic_may_be_its_own_changelog) {
  const Topology topology{0, {{.id = "0", .sources = {"table", "wide"}, .changelogs = {{"table"}}}}};
  EXPECT_EQ(problem_of(topology, {{"table", 2}, {"wide", 4}}), "");
}

TEST(Topology, invalid_ones_are_refused_with_the_reason) {
  const std::pair<Subtopology, std::string> cases[] = {
      {{.id = "1", .sources = {"t"}}, "occurs twice"},
      {{.id = std::string(limits::kSubtopologyIdSizeMax + 1, 'x'), .sources = {"t"}}, "needs an id"},
      {{.id = "2", .sources = {"left"}}, "read twice"},
      {{.id = "2", .sources = {"t", "t"}}, "read twice"},
      {{.id = "2", .repartition_sources = {{"r", 1, 0, KeyValues(limits::kTopologyConfigsMax + 1)}}},
       "settings in total"},
      {{.id = "2"}, "reads no topic"},
      {{.id = "2", .sources = {"a b"}}, "not a valid topic name"},
      {{.id = "2", .sources = {"t"}, .changelogs = {{"__consumer_offsets"}}}, "internal topic"},
      {{.id = "2", .sources = {"t"}, .changelogs = {{"c", 1}}}, "It must be 0"},
      {{.id = "2", .repartition_sources = {{"r", -1}}}, "negative"},
      {{.id = "2", .repartition_sources = {{"r"}}}, "no source topic leads to it"},
      {{.id = "2", .repartition_sources = {{"r"}}, .repartition_sinks = {"r"}}, "no source topic leads to it"},
      {{.id = "2", .sources = {"t"}, .copartitions = {{{-1}, {}}}}, "index outside"},
      {{.id = "2", .sources = {"t"}, .copartitions = {{{0}, {0}}}}, "index outside"},
      {{.id = "2", .sources = std::vector<std::string>(limits::kTopologyTopicsMax, "t")}, "A topology may have"}};
  for (const auto& [part, reason] : cases) {
    Topology topology = join();
    topology.subtopologies.push_back(part);
    EXPECT_NE(validate_topology(topology).value_or("").find(reason), std::string::npos) << reason;
  }
}

// Each subtopology reads a source topic, and two repartition topics that any others write.
Topology random_topology(Prng& prng, bool copartitions, Counts& existing) {
  Topology topology{0, std::vector<Subtopology>(1 + prng.below(6))};
  for (size_t i = 0; i < topology.subtopologies.size(); ++i) {
    Subtopology& part = topology.subtopologies[i];
    part.id = std::to_string(i);
    part.changelogs = {{part.id + "-log"}};
    existing[part.sources.emplace_back(part.id + "-source")] = static_cast<int32_t>(1 + prng.below(9));
    for (const std::string& name : {part.id + "-a", part.id + "-b"}) {
      part.repartition_sources.push_back({name});
      for (uint64_t writers = 1 + prng.below(2); writers > 0; --writers)
        topology.subtopologies[prng.below(topology.subtopologies.size())].repartition_sinks.push_back(name);
    }
    if (copartitions && prng.chance(1, 2)) part.copartitions.push_back({{}, {0, 1}});
    if (copartitions && prng.chance(1, 2)) part.copartitions.push_back({{0}, {1}});
  }
  return topology;
}

int32_t widest_input(const Subtopology& part, Counts& counts) {
  int32_t widest = 0;
  for (const std::string_view name : part.inputs()) widest = std::max(widest, counts[std::string(name)]);
  return widest;
}

TEST(Topology, counts_are_those_of_repeating_the_rule_until_nothing_changes) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Prng prng(seed);
    Counts counts;
    const Topology topology = random_topology(prng, false, counts);
    const ConfiguredTopology configured = configure(topology, counts);
    for (Counts before; std::exchange(before, counts) != counts;) {
      for (const Subtopology& part : topology.subtopologies) {
        const int32_t widest = counts[part.changelogs[0].name] = widest_input(part, counts);
        for (const std::string& sink : part.repartition_sinks) counts[sink] = std::max(counts[sink], widest);
      }
    }
    ASSERT_EQ(configured.partition_counts, counts) << "seed " << seed;
  }
}

TEST(Topology, is_ready_and_copartitioned_once_its_missing_topics_are_created) {
  for (uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    Counts counts;
    const Topology topology = random_topology(prng, true, counts);
    for (const StreamsTopic& topic : configure(topology, counts).missing) counts[topic.name] = topic.partition_count;
    EXPECT_EQ(problem_of(topology, counts), "");
    for (const Subtopology& part : topology.subtopologies) {
      EXPECT_EQ(counts[part.changelogs[0].name], widest_input(part, counts));
      for (const Subtopology::Copartition& group : part.copartitions)
        EXPECT_EQ(counts[part.id + "-b"], counts[part.id + (group.sources.empty() ? "-a" : "-source")]);
    }
  }
}

}  // namespace
}  // namespace ottla::topology_test
