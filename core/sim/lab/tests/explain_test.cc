// Checks each sentence of `explain` against the state that it describes: in stories that lead to every kind of sentence,
// and after random steps. claims_testing.h says how a sentence is checked.
#include <fstream>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/foundation/base/tests/source_path.h"
#include "core/sim/lab/tests/claims_testing.h"
#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

struct Story {
  LabOptions options;
  std::vector<std::pair<int, std::string>> lines;  // with their numbers in the file
};

std::vector<Story> read_stories() {
  std::vector<Story> stories;
  std::ifstream file(source_path("core/sim/lab/tests/testdata/explain.stories"));
  int number = 0;
  for (std::string line; std::getline(file, line);) {
    ++number;
    if (line.starts_with("story ")) {
      Step step(line);
      stories.push_back({{.node_count = std::stoul(step.word("nodes")), .settings = step.rest()}, {}});
    } else if (!line.empty() && !line.starts_with('#')) {
      stories.back().lines.emplace_back(number, line);
    }
  }
  return stories;
}

int failure_count() { return testing::UnitTest::GetInstance()->current_test_info()->result()->total_part_count(); }

class Explain : public LabTest {
 protected:
  void start(LabOptions options) {
    checker_.reset();
    earlier_failures_ = failure_count();
    options.settings.try_emplace("min.insync.replicas", options.node_count > 2 ? "2" : "1");
    open(options);
    checker_.emplace(*lab_);
  }
  // A run ends at its first failure, and the other runs still take place.
  [[nodiscard]] bool has_failed() const { return failure_count() > earlier_failures_; }
  void check() {
    for (std::string& text : checker_->check_all()) seen_.insert(std::move(text));
  }
  // Checks the explanations after every so many events.
  void run(Duration time, uint64_t interval) {
    lab_->run_to(lab_->now());
    uint64_t events = 0;
    const auto look = [&] {
      if (events++ % interval == 0) check();
      return has_failed();
    };
    lab_->world().world().run_until(look, time);
  }

  void play(const Story& story) {
    start(story.options);
    bool follows_text = true;
    for (const auto& [number, line] : story.lines) {
      if (has_failed()) return;
      SCOPED_TRACE("line " + std::to_string(number) + " of explain.stories");
      const bool is_text = line.starts_with("> ");
      if (std::exchange(follows_text, is_text) && !is_text) seen_.clear();
      if (is_text) {
        const auto has_text = [&](const std::string& text) { return text.contains(line.substr(2)); };
        ASSERT_TRUE(std::ranges::any_of(seen_, has_text)) << line << "\nnot in " << testing::PrintToString(seen_);
      } else if (line.starts_with("run ")) {
        run(*Step::parse_ms(line.substr(4)), 1);
      } else {
        execute(line);
        check();
      }
    }
  }

  // Many of these steps are impossible, and are refused.
  std::string random_step(Prng& prng) {
    const auto any = [&](const std::vector<std::string>& words) { return words[prng.below(words.size())]; };
    const auto node = [&] { return " " + std::to_string(prng.below(lab_->options().node_count) + 1); };
    const std::string first = node();
    switch (prng.below(8)) {
      case 0: return any({"kill", "power-cut", "pause", "stop", "isolate"}) + first;
      case 1: return any({"restart all", "resume all", "heal all"});
      case 2: return any({"restart", "refuse", "full-disk", "free-disk", "free-disk"}) + first;
      case 3: return prng.chance(1, 2) ? "cut" + first + node() : "latency" + first + node() + " 5";
      case 4: return prng.chance(1, 2) ? "drop producer-1" : "slow" + first + any({" 0", " 5"});
      case 5: {
        const std::string command = any({"kill", "stop", "pause", "restart", "restart", "resume"});
        return command + any({" billing-1", " billing-2", " shop-1"});
      }
      default: return "send producer-1 2";
    }
  }

  void take_random_steps(uint64_t seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Prng prng(seed);
    const auto any = [&](const std::vector<std::string>& words) { return words[prng.below(words.size())]; };
    start({.seed = seed,
           .node_count = prng.chance(1, 4) ? 5U : 3U,
           .settings = {{"min.insync.replicas", any({"1", "2", "3"})},
                        {"ottla.default.durability", any({"replicated", "persisted"})},
                        {"group.consumer.session.timeout.ms", "1500"},
                        {"group.consumer.heartbeat.interval.ms", "300"}}});
    execute("topic orders partitions=2 replication_factor=" + any({"1", "3", "3"}));
    execute("topic invoices");
    execute("producer orders count=0 keys=5 " + any({"acks=all", "acks=1", "acks=0", "linger.ms=0", "retries=1"}));
    execute("consumer orders group.id=billing record_ms=3");
    execute("consumer orders group.id=billing");
    execute("worker orders invoices group.id=shop commit=" + any({"first", "last", "transaction", "transaction"}));
    execute("consumer invoices group.id=audit");
    execute("run 500");
    for (int step = 0; step < 40 && !has_failed(); ++step) {
      (void)lab_->execute(random_step(prng));
      const bool is_long = prng.chance(1, 5);
      run(Duration::from_us(prng.between(0, is_long ? 2'500'000 : 10'000)), is_long ? 50 : 5);
    }
  }

  std::optional<ClaimChecker> checker_;
  std::set<std::string> seen_;
  int earlier_failures_ = 0;
};

TEST_F(Explain, is_true_in_stories_that_lead_to_every_sentence) {
  std::optional<std::set<std::string>> unused;
  for (const Story& story : read_stories()) {
    play(story);
    const std::set<std::string> unused_here = checker_->unused_patterns();
    if (!unused) unused = unused_here;
    std::erase_if(*unused, [&](const std::string& pattern) { return !unused_here.contains(pattern); });
  }
  EXPECT_EQ(unused, std::set<std::string>());
}

TEST_F(Explain, is_true_after_random_steps) {
  for (uint64_t seed = first_seed(); seed < first_seed() + seed_count(10); ++seed) take_random_steps(seed);
}

}  // namespace
}  // namespace ottla::sim
