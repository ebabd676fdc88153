// Checks a lab's explanations against what its nodes have, in random states.
#include <regex>

#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

constexpr uint64_t kSeeds = 20;
constexpr int kStates = 50;  // of each seed

class Explain : public LabTest {
 protected:
  struct Node {
    bool alive;
    std::string role;
    int64_t end;  // that counts for the topic's durability
    int64_t high_watermark;
    bool in_isr;
  };
  // The last row of each node.
  std::map<int64_t, Node> nodes() {
    std::map<int64_t, Node> found;
    const Table history = table("history orders");
    const auto& roles = column(history, "role");
    for (size_t i = 0; i < history.size(); ++i) {
      const auto from = static_cast<size_t>(roles.bounds[i]);
      found[column(history, "node").integers[i]] = {
          .alive = column(history, "alive").booleans[i] != 0,
          .role = roles.text.substr(from, static_cast<size_t>(roles.bounds[i + 1]) - from),
          .end = column(history, is_persisted_ ? "synced_end" : "log_end").integers[i],
          .high_watermark = column(history, "high_watermark").integers[i],
          .in_isr = column(history, "in_isr").booleans[i] != 0};
    }
    return found;
  }
  static std::set<int64_t> named_nodes(const std::string& text) {
    std::set<int64_t> found;
    const std::regex name("[Nn]ode ([0-9])");
    for (std::sregex_iterator at(text.begin(), text.end(), name), end; at != end; ++at)
      found.insert(std::stoll((*at)[1]));
    return found;
  }

  // Does something at random that is possible.
  void disturb(Prng& prng) {
    const std::string node = std::to_string(prng.between(1, 3));
    const std::string other = std::to_string(prng.between(1, 3));
    const char* const entries[] = {"kill ", "power-cut ", "restart ", "restart ", "resume ", "pause "};
    const std::string line =
        prng.chance(1, 4) ? (prng.chance(1, 2) ? "cut " : "heal ") + node + " " + other : entries[prng.below(6)] + node;
    (void)lab_->execute(line);  // some are refused
  }

  bool is_persisted_ = false;

  // Returns the kind of explanation.
  std::string check(const std::string& explanation) {
    const auto all = nodes();
    std::smatch found;
    if (std::regex_search(explanation, found, std::regex("^The high watermark is at ([0-9]+)(.*)$"))) {
      const int64_t watermark = std::stoll(found[1]);
      const std::string why = found[2];
      const auto leader = std::ranges::find_if(
          all, [](const auto& entry) { return entry.second.role == "leader" && entry.second.in_isr; });
      EXPECT_TRUE(leader != all.end());
      EXPECT_TRUE(std::ranges::any_of(all, [&](const auto& entry) {
        return entry.second.role == "leader" && entry.second.high_watermark == watermark;
      }));
      if (why.starts_with(", the end of the log")) {
        for (const auto& [id, node] : all) EXPECT_TRUE(!node.in_isr || node.end >= watermark) << id;
        return "everything";
      }
      if (why.ends_with("(min.insync.replicas).")) {
        for (const auto& [id, node] : all) EXPECT_EQ(node.in_isr, named_nodes(why).contains(id)) << id;
        return "too few";
      }
      // Whoever is blamed has just that. Everybody else who is in sync has more.
      std::map<int64_t, int64_t> blamed;
      const std::regex blame(
          "node ([0-9])(, which [^,]*,)? is in the ISR and (does not respond|(cannot report that it )?has ([0-9]+))");
      for (std::sregex_iterator at(why.begin(), why.end(), blame), end; at != end; ++at) {
        blamed[std::stoll((*at)[1])] = (*at)[5].matched ? std::stoll((*at)[5]) : -1;
      }
      EXPECT_EQ(blamed.empty(), why.starts_with(" and is about to rise"));
      for (const auto& [id, node] : all) {
        if (!node.in_isr) {
          EXPECT_FALSE(blamed.contains(id));
        } else if (!blamed.contains(id)) {
          EXPECT_GT(node.end, watermark) << id;
        } else if (blamed[id] >= 0) {
          EXPECT_EQ(node.end, blamed[id]) << id;
        }
      }
      return blamed.empty() ? "about to rise" : "one lacks something";
    }
    const std::set<int64_t> named = named_nodes(explanation);
    if (explanation.find("has no leader") != std::string::npos) {
      EXPECT_FALSE(lab_->execute("leader orders").ok());
      return "no leader";
    }
    EXPECT_EQ(execute("leader orders"), std::to_string(*named.begin()));
    if (explanation.find("has not detected its failure yet") != std::string::npos) {
      EXPECT_NE(execute("state " + std::to_string(*named.begin())), "running");
      return "not detected";
    }
    EXPECT_TRUE(explanation.ends_with("is about to begin."));
    EXPECT_NE(all.at(*named.begin()).role, "leader");
    return "about to begin";
  }
};

TEST_F(Explain, matches_the_nodes_in_a_thousand_random_states) {
  std::map<std::string, int> kinds;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Prng prng(seed);
    is_persisted_ = seed % 2 == 0;
    open({.seed = seed,
          .node_count = 3,
          .settings = {{"min.insync.replicas", seed % 3 == 0 ? "2" : "1"},
                       {"ottla.default.durability", is_persisted_ ? "persisted" : "replicated"}}});
    execute(seed % 5 == 0 ? "topic orders replication_factor=1" : "topic orders replication_factor=3");
    execute("producer orders every_ms=2 linger.ms=0");
    for (int state = 0; state < kStates && !HasFailure(); ++state) {
      if (prng.chance(1, 2)) disturb(prng);
      execute("run " + Step::text_of(Duration::from_us(prng.between(0, prng.chance(1, 8) ? 1'000'000 : 5'000))));
      const std::string explanation = execute("explain orders");
      SCOPED_TRACE("seed " + std::to_string(seed) + " at " + execute("now") + " ms: " + explanation);
      ++kinds[check(explanation)];
    }
  }
  EXPECT_EQ(kinds.size(), 7U);
  for (const auto& [kind, count] : kinds) std::printf("%5d %s\n", count, kind.c_str());
}

}  // namespace
}  // namespace ottla::sim
