// Scripts come from strangers.
#include <gmock/gmock.h>

#include <cstdlib>
#include <iostream>

#include "core/foundation/base/prng.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/settings.h"
#include "core/sim/lab/recording/recording_limits.h"
#include "core/sim/lab/tests/recording_testing.h"

namespace ottla::sim {
namespace {

using testing::HasSubstr;

TEST(Scripts, that_are_wrong_get_an_error_that_says_why) {
  const std::pair<std::string, const char*> cases[] = {
      {"{", "is not valid JSON"},
      {"[]", "must be an object, not an array"},
      {R"({"node": 3})", R"(has no member "node"; its members are seed, nodes,)"},
      {R"({"seed": -1})", R"(a whole number from 0 to 18446744073709551615 for "seed", not -1)"},
      {R"({"nodes": "0"})", R"(a number from 1 to 20 for "nodes", not "0")"},
      {R"({"end": "soon"})", R"(milliseconds for "end", not "soon")"},
      {R"({"settings": {"a": null}})", R"(a string for "a", not null)"},
      {R"({"settings": {"min.insync.replica": 1}})", "min.insync.replicas"},
      {R"({"settings": {"offsets.topic.num.partitions": 9000}})", "must be 1"},
      {R"({"steps": [1]})", R"(strings for "steps", not 1)"},
      {R"({"steps": ["x@kill 1"]})", "milliseconds before the @"},
      {R"({"steps": ["5@run 1000000"]})", "and no run"},
      {R"({"steps": ["5@ simulate {}"]})", "and no simulate"},
      {R"({"steps": ["kill 9"]})", "there is no node 9"},
      {R"({"steps": ["topic orders replication_factor=5", "producer orders"]})", "only 3 broker(s)"},
      {R"({"steps": ["topic orders", "producer orders keys=\u0003id\r"]})", "control character"},
      {R"({"settings": {"super.users": "\u001b[201~"}})", "control character"},
      {R"({"steps": [")" + std::string(kScriptStepSizeMax + 1, 'x') + R"("]})", "more than 1000 characters"},
      {std::string(kScriptSizeMax + 1, ' '), "more than 262144 bytes"},
  };
  for (const auto& [script, error] : cases) {
    const auto result = simulate(script);
    ASSERT_FALSE(result.ok()) << script;
    EXPECT_THAT(result.error().text, HasSubstr(error));
    EXPECT_THAT(result.error().text, testing::Not(HasSubstr("line 0")));
  }
}

TEST(Scripts, stop_when_the_host_says_so) {
  for (const int calls_max : {0, 3000}) {
    int calls = 0;
    const auto result =
        simulate(R"({"steps": ["topic orders", "producer orders"], "end": 9000})", [&] { return ++calls > calls_max; });
    ASSERT_FALSE(result.ok());
    EXPECT_EQ(result.error().text, "the simulation was stopped");
    EXPECT_EQ(calls, calls_max + 1);
  }
}

TEST(Scripts, are_cut_at_each_limit) {
  const auto repeated = [](const std::string& step, size_t count) {
    std::vector<std::string> steps{"topic orders"};
    while (steps.size() <= count) steps.push_back(step + std::to_string(steps.size()));
    return json{{"nodes", 1}, {"steps", steps}, {"end", 1000}};
  };
  const auto producing = [](const std::string& options, int nodes) {
    return json{{"nodes", nodes}, {"steps", {"topic orders", "producer orders " + options}}, {"end", 1e9}};
  };
  const std::pair<json, const char*> cases[] = {
      {repeated("5@slow 1 0.", 600), "500 steps"},
      {repeated("5@producer orders count=0 every_ms=", 200), "100 clients"},
      {repeated("5@topic partitions=100 t", 20), "1000 partitions"},
      {producing("count=0", 1), "15 minutes"},
      {producing("records=10000", 1), "20000 records"},
      {producing("value_bytes=900000 records=4", 1), "32 MiB of values"},
      {json{{"nodes", 5},
            {"steps", {"topic orders replication_factor=5", "producer orders value_bytes=900000 count=35"}},
            {"end", 9000}},
       "128 MiB of writes"},
      {producing("linger.ms=0", 3), "8 MiB for a recording"},
      {json{{"nodes", 9}, {"steps", {"topic orders partitions=100", "producer orders"}}, {"end", 9000}}, "the work"},
  };
  for (const auto& [script, limit] : cases) {
    const json recording = recording_of(script);
    EXPECT_THAT(recording.value("cut", ""), HasSubstr(limit));
    EXPECT_LT(recording["end"], script["end"]);
    EXPECT_LE(recording["changes"].back()[0], recording["end"]);
  }
}

TEST(Scripts, cannot_pile_up_records_for_one_turn_of_a_producer) {
  std::vector<std::string> steps(400, "5@send producer-1 10000");
  steps.insert(steps.begin(), {"topic orders", "producer orders count=0 max.request.size=1"});
  const json recording = recording_of({{"nodes", 1}, {"steps", steps}, {"end", 10}});
  EXPECT_EQ(recording["summary"]["sent"], 30'000);
}

// This takes minutes if each poll decompresses the whole fetch.
TEST(Scripts, cannot_make_a_consumer_decode_a_fetch_for_each_record) {
  const json steps = {"topic orders", "producer orders records=2000 count=8000 value_bytes=2000 compression.type=gzip",
                      "100@consumer orders max.poll.records=1"};
  EXPECT_EQ(recording_of({{"nodes", 1}, {"steps", steps}, {"end", 500}})["summary"]["processed"], 8000);
}

TEST(Scripts, may_end_while_a_topic_is_being_created) {
  const json recording = recording_of({{"steps", {"0@kill all", "1@topic orders", "2@topic orders"}}, {"end", 50}});
  EXPECT_EQ(recording["end"], 50);
  EXPECT_EQ(recording["summary"]["stored"], 0);
}

// Makes scripts that are mostly valid, with extreme values in any place.
class RandomScript {
 public:
  explicit RandomScript(uint64_t seed) : prng_(seed), node_count_(one_of<int64_t>({1, 2, 3, 3, 3, 4, 5})) {}

  json make() {
    json script{{"seed", prng_.next()}, {"nodes", node_count_}, {"settings", json::object()}};
    for (int64_t count = prng_.between(0, 2); count > 0; --count) {
      const auto [name, value] = setting(SettingScope::node);
      script["settings"][name] = value;
    }
    std::vector<std::string> steps{"topic orders partitions=" + word({"1", "1", "3"}), "topic invoices"};
    const auto end = one_of<int64_t>({50, 500, 5000});
    for (int64_t count = prng_.between(3, 30); count > 0; --count) {
      const bool is_setup = steps.size() < 5;
      steps.push_back(std::to_string(is_setup ? 0 : prng_.between(0, end)) + "@" + (is_setup ? addition() : step()));
    }
    script["steps"] = steps;
    script["end"] = end;
    return script;
  }

 private:
  template <class T>
  T one_of(const std::vector<T>& choices) {
    return choices[prng_.below(choices.size())];
  }
  std::string word(const std::vector<std::string>& choices) { return one_of(choices); }
  std::string number() {
    return word({"-1", "0", "1", "2", "3", "10", "100", "1000", "32767", "1000000", "2147483647", "999999999999",
                 "9223372036854775807"});
  }
  std::string node() {
    if (prng_.chance(1, 2)) return std::to_string(prng_.between(1, node_count_));
    return word({"leader", "follower", "controller", "coordinator", "all", "1,2"});
  }
  std::string topic() { return word({"orders", "orders", "orders", "invoices", "t", "__consumer_offsets"}); }

  std::pair<std::string, std::string> setting(SettingScope scope) {
    for (;;) {
      const Setting& found = all_settings()[prng_.below(all_settings().size())];
      if (!found.in(scope) || found.support != SettingSupport::supported) continue;
      std::vector<std::string> words;
      for (std::string_view rest = found.words; !rest.empty();) words.emplace_back(take_token(rest, ' '));
      if (found.type == SettingType::boolean) words = {"true", "false"};
      return {std::string(found.name), words.empty() ? number() : word(words)};
    }
  }

  std::string options(SettingScope scope, const std::vector<std::string>& names) {
    std::string text;
    for (int64_t count = prng_.between(0, 2); count > 0; --count) {
      auto [name, value] = setting(scope);
      if (prng_.chance(1, 2)) name = word(names), value = number();
      text += " " + name + (name.contains('=') ? "" : "=" + value);
    }
    return text;
  }

  std::string addition() {
    switch (prng_.below(6)) {
      case 0: return "topic " + topic() + options(SettingScope::topic, {"partitions", "replication_factor"});
      case 1: return "consumer " + topic() + options(SettingScope::consumer, {"record_ms", "group.protocol=classic"});
      case 2: {
        const std::string line = "worker " + topic();
        return line + " " + word({"invoices", "orders"}) +
               options(one_of<SettingScope>({SettingScope::consumer, SettingScope::producer}),
                       {"every_ms", "commit=first", "commit=last"});
      }
      default: {
        const std::string line = "producer " + topic();
        return line + word({"", " every_ms=20", " every_ms=20", " count=9"}) +
               options(SettingScope::producer, {"records", "keys", "value_bytes", "wait=true", "acks=0", "acks=1"});
      }
    }
  }

  std::string step() {
    std::string line = word({"kill", "power-cut", "stop", "restart", "restart", "pause", "resume"}) + " ";
    switch (prng_.below(9)) {
      case 0: return addition();
      case 1:
      case 2: return line + node();
      case 3: return line + word({"owner", "consumers-1", "workers-1", "workers-1 before=commit", "workers-2"});
      case 4: line = word({"isolate", "heal", "full-disk", "free-disk", "refuse"}); return line + " " + node();
      case 5: line = word({"cut ", "heal "}) + "1 "; return line + node();
      case 6:
        line = word({"slow ", "latency 1 "});
        line += node();
        return line + " " + number();
      case 7: return "send producer-1 " + number();
      default: return word({"drop producer-1", "stop producer-1", "restart all", "heal all"});
    }
  }

  Prng prng_;
  const int64_t node_count_;
};

uint64_t script_seed_option(const char* name, uint64_t otherwise) {
  const char* value = std::getenv(name);
  return value == nullptr ? otherwise : std::strtoull(value, nullptr, 10);
}

// An assertion ends the process, so each script is printed before it runs.
TEST(Scripts, of_random_steps_and_settings_get_a_recording_or_an_error) {
  const uint64_t first = script_seed_option("OTTLA_FIRST_SEED", 1);
  const uint64_t count = script_seed_option("OTTLA_SEEDS", 300);
  uint64_t recorded_count = 0;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const std::string script = RandomScript(seed).make().dump();
    std::cout << "seed " << seed << ": " << script << std::endl;
    const auto recording = simulate(script);
    if (!recording.ok()) continue;
    ++recorded_count;
    EXPECT_LT(recording->size(), 2 * kRecordingSizeMax);
    EXPECT_TRUE(json::accept(*recording));
  }
  EXPECT_GE(recorded_count, count / 4);
}

}  // namespace
}  // namespace ottla::sim
