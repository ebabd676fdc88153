#include <gmock/gmock.h>

#include <format>
#include <map>

#include "core/sim/lab/recording/script.h"
#include "core/sim/lab/recording/state_object.h"
#include "core/sim/lab/tests/lab_testing.h"
#include "core/sim/lab/tests/recording_testing.h"

namespace ottla::sim {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

json script_with(const std::vector<std::string>& steps, double end, const json& settings = json::object()) {
  return {{"seed", 7}, {"settings", settings}, {"steps", steps}, {"end", end}};
}

json isolated_leader(const std::string& acks) {
  return script_with({"topic orders replicas=1,2,3", "producer orders linger.ms=0 every_ms=10 count=6 acks=" + acks,
                      "30@isolate leader", "70@kill leader", "3000@heal all", "3000@restart all"},
                     5000);
}

// Between them, these have every kind of client, and everything that removes records from a log.
std::vector<json> varied_scripts() {
  return {
      isolated_leader("1"),
      script_with({"topic orders partitions=2 replicas=1,2,3", "producer orders acks=1 every_ms=100 keys=3",
                   "consumer orders group.id=billing", "consumer orders group.id=billing record_ms=150",
                   "900@kill owner", "1500@power-cut all", "1700@restart all", "2500@stop 2"},
                  4000, {{"group.consumer.session.timeout.ms", 1000}, {"group.consumer.heartbeat.interval.ms", 100}}),
      script_with({"topic orders replicas=1,2,3", "topic invoices", "producer orders every_ms=50 count=20",
                   "worker orders invoices group.id=billing", "300@kill billing-1 before=commit",
                   "800@restart billing-1", "1000@slow follower 20", "1100@drop producer-1"},
                  3000, {{"group.consumer.session.timeout.ms", 1000}, {"group.consumer.heartbeat.interval.ms", 100}}),
      script_with({"topic orders retention.ms=600 segment.ms=300",
                   "topic prices cleanup.policy=compact segment.ms=200 min.cleanable.dirty.ratio=0.01",
                   "producer orders every_ms=100", "producer prices every_ms=100 keys=2"},
                  3000,
                  {{"log.retention.check.interval.ms", 100},
                   {"log.cleaner.backoff.ms", 100},
                   {"log.initial.task.delay.ms", 0}})};
}

// Runs a script in a lab that nobody watches.
class Recordings : public LabTest {
 protected:
  void load(const json& script) {
    script_ = Script::parse(script.dump()).value();
    next_ = 0;
    open(script_.options);
  }
  void go_to(Duration time) {
    for (; next_ < script_.steps.size() && script_.steps[next_].at <= time; ++next_) {
      if (script_.steps[next_].at) lab_->run_to(*script_.steps[next_].at);
      execute(script_.steps[next_].line);
    }
    lab_->run_to(time);
  }

  void compare_replica(const json& state, const json& replica, const std::string& words, const std::string& node) {
    const Table history = table("history " + words);
    size_t row = history.size() - 1;
    while (std::to_string(column(history, "node").integers[row]) != node) --row;
    EXPECT_EQ(replica["role"], texts("history " + words, "role")[row]);
    EXPECT_EQ(replica.value("in_isr", false), column(history, "in_isr").booleans[row] != 0);
    if (replica["role"] != "leader" && replica["role"] != "follower") return;
    for (const char* name : {"epoch", "log_start", "log_end", "synced_end", "high_watermark"})
      EXPECT_EQ(replica[name], column(history, name).integers[row]) << name;

    std::map<int64_t, std::string> recorded;
    const json cells = replica.value("log", json::object());
    for (const auto& [offset, cell] : cells.items()) {
      const std::string mark = cell.value("mark", "duplicate");
      recorded[std::stoll(offset)] = cell.contains("marker")
                                         ? cell["marker"].get<std::string>()
                                         : state["records"][cell["record"].dump()]["value"].get<std::string>() + " " +
                                               (mark == "duplicate" ? "committed" : mark);
    }
    const std::string query = "log " + words + " node=" + node;
    const auto kinds = texts(query, "kind"), values = texts(query, "record"), states = texts(query, "state");
    std::map<int64_t, std::string> stored;
    for (const int64_t offset : integers(query, "offset")) {
      const size_t i = stored.size();
      stored[offset] = kinds[i] == "record" ? values[i] + " " + states[i] : kinds[i];
    }
    EXPECT_EQ(recorded, stored);
  }

  void compare_group(const json& state, const std::string& name) {
    const json& group = state["groups"][name];
    EXPECT_EQ(group["explanation"], execute("explain group=" + name));
    for (const auto& [client, member] : group["members"].items()) {
      EXPECT_EQ(member["explanation"], execute("explain " + client));
      std::vector<std::string> processed;
      while (member.contains("processed") && member["processed"].contains(std::to_string(processed.size())))
        processed.push_back(
            state["records"][member["processed"][std::to_string(processed.size())]["record"].dump()]["value"]);
      EXPECT_EQ(processed, texts("handled " + client, "record"));
    }
    for (const GroupHistory& history : lab_->groups()) {
      for (const TopicPartition& partition : history.partitions()) {
        if (const auto offset = history.committed(partition)) {
          EXPECT_EQ(group["committed"][partition.text()], offset->value());
        }
        if (const LabMember* owner = history.owner(partition)) {
          EXPECT_TRUE(group["members"][owner->name()]["assigned"].contains(partition.text()));
        }
      }
    }
  }

  void compare(const json& state) {
    for (const auto& [node, fields] : state["nodes"].items())
      EXPECT_EQ(fields["state"] == "starting" ? json("running") : fields["state"], execute("state " + node));
    for (const auto& [name, partition] : state["partitions"].items()) {
      const std::string words = partition["topic"].get<std::string>() + " partition=" + partition["index"].dump();
      EXPECT_EQ(partition["explanation"], execute("explain " + words));
      EXPECT_EQ(partition.value("leader", json()).dump(), lab_->execute("leader " + words).value_or("null"));
      for (const auto& [node, replica] : partition["replicas"].items()) {
        SCOPED_TRACE(name + " on node " + node);
        compare_replica(state, replica, words, node);
      }
    }
    for (const GroupHistory& group : lab_->groups()) compare_group(state, group.group());
    EXPECT_EQ(state["producers"]["producer-1"]["explanation"], execute("explain producer-1"));

    std::map<std::string, size_t> counts;
    for (const json& record : state.value("records", json::object())) {
      if (record["producer"] == "producer-1") ++counts[record["state"]];
    }
    const Table deliveries = table("deliveries producer-1");
    EXPECT_EQ(counts["lost"], table("lost").size());
    EXPECT_EQ(counts["acknowledged"] + counts["lost"] + counts["deleted"], counted(deliveries, "acknowledged_ms"));
    EXPECT_EQ(counts["failed"], counted(deliveries, "error"));
  }

  Script script_;
  size_t next_ = 0;
};

TEST_F(Recordings, leave_the_run_as_it_is) {
  for (const json& script : varied_scripts()) {
    load(script);
    go_to(script_.end);
    EXPECT_EQ(recording_of(script)["trace_hash"], std::format("{:016x}", lab_->world().world().trace_hash())) << script;
  }
}

TEST_F(Recordings, fold_to_what_the_queries_of_the_lab_return) {
  for (const json& script : varied_scripts()) {
    const json recording = recording_of(script);
    load(script);
    json state = json::object();
    for (const json& change : recording["changes"]) {
      state.merge_patch(change[1]);
      // A prime spreads the samples over all kinds of changes.
      const bool is_sampled = (&change - &recording["changes"][0]) % 7 == 0 || &change == &recording["changes"].back();
      if (!is_sampled) continue;
      SCOPED_TRACE(script.dump() + " at " + change[0].dump());
      go_to(Duration::from_us(std::llround(change[0].get<double>() * 1000)));
      compare(state);
      if (HasFailure()) return;
    }
  }
}

TEST_F(Recordings, come_from_the_script_of_a_lab) {
  begin(3, "acks=1");
  execute_all({"run 20.5", "topic later", "kill leader", "run 30"});
  const json recording = json::parse(execute("simulate"));
  EXPECT_EQ(recording["trace_hash"], std::format("{:016x}", lab_->world().world().trace_hash()));
  EXPECT_EQ(recording, recording_of(json::parse(execute("script"))));
  const json until = recording["steps"][2].at("until");
  EXPECT_GT(until, 20.5);
  EXPECT_EQ(recording["steps"][2],
            json({{"step", "20.5@topic later"}, {"text", "topic later"}, {"at", 20.5}, {"until", until}}));
}

TEST(Recording, follows_a_record_from_the_buffer_to_its_loss) {
  const json recording = recording_of(isolated_leader("1"));
  std::vector<std::string> states;
  for (const json& change : recording["changes"]) {
    const json state = change[1].value("/records/5/state"_json_pointer, json());
    if (!state.is_null()) states.push_back(state);
  }
  EXPECT_THAT(states, ElementsAre("sent", "acknowledged", "lost"));

  const auto produce = matching(recording["messages"], {{"kind", "Produce"}, {"records", {5}}});
  ASSERT_EQ(produce.size(), 2U);
  EXPECT_EQ(produce[0]["from"], "producer-1");
  EXPECT_EQ(produce[0]["to"], 1);
  EXPECT_LT(produce[0]["arrived"], produce[1]["left"]);
  EXPECT_EQ(produce[1]["fields"]["orders-0"], "stored at offset 4");

  const auto copies = matching(recording["messages"], {{"kind", "Replicate"}, {"records", {5}}});
  ASSERT_EQ(copies.size(), 2U);
  for (const json& copy : copies) {
    EXPECT_LT(copy["held"].get<double>() - copy["left"].get<double>(), 1);
    EXPECT_GT(copy["lost"], copy["held"]);
  }
  EXPECT_EQ(recording["steps"][2]["text"], "isolate 1");
  EXPECT_THAT(event_texts(recording, "link"),
              ElementsAre("Node 1 is cut off from nodes 2 and 3.", "Node 1 is no longer cut off from nodes 2 and 3."));
  EXPECT_THAT(event_texts(recording, "lost"),
              ElementsAre("Records 4 to 6 are lost, although producer-1 counts them as delivered."));
  EXPECT_THAT(event_texts(recording, "truncated"),
              ElementsAre("Node 1 has removed records 4 to 6, so that its log matches the leader's."));
  EXPECT_THAT(event_texts(recording_of(isolated_leader("all")), "lost"), IsEmpty());
}

TEST(Recording, reports_a_reordering_only_where_the_log_has_one) {
  const auto reorderings = [](const std::vector<std::string>& steps) {
    return event_texts(recording_of(script_with(steps, 5000)), "reordered");
  };
  EXPECT_THAT(reorderings({"topic orders replicas=1,2,3", "producer orders count=0", "10@send producer-1",
                           "50@isolate leader", "60@send producer-1 3", "90@kill leader"}),
              IsEmpty());
  EXPECT_THAT(reorderings({"topic orders replicas=1",
                           "producer orders count=0 linger.ms=0 enable.idempotence=false "
                           "max.in.flight.requests.per.connection=5",
                           "9@refuse leader", "10@send producer-1", "10.1@send producer-1"}),
              ElementsAre("The leader has stored record 1 after a later record."));
}

TEST(Recording, has_a_message_for_each_record_that_reaches_a_log) {
  for (const json& script : varied_scripts()) {
    const json recording = recording_of(script);
    std::map<std::pair<std::string, int64_t>, double> arrivals;
    for (const json& message : recording["messages"]) {
      if (!message.contains("arrived") || message.value("response", false)) continue;
      for (const int64_t record : message.value("records", std::vector<int64_t>()))
        arrivals.emplace(std::pair(message["to"].dump(), record), message["arrived"]);
    }
    size_t count = 0;
    for (const json& change : recording["changes"]) {
      for (const json& partition : change[1].value("partitions", json::object())) {
        const json replicas = partition.value("replicas", json::object());
        for (const auto& [node, replica] : replicas.items()) {
          for (const json& cell : replica.value("log", json::object())) {
            if (!cell.contains("record")) continue;
            const auto arrival = arrivals.find({node, cell["record"]});
            ASSERT_NE(arrival, arrivals.end()) << change;
            EXPECT_LE(arrival->second, change[0]);
            ++count;
          }
        }
      }
    }
    EXPECT_GE(count, 6U);
  }
}

TEST(Recording, folds_heartbeats_and_empty_fetches_into_pulses) {
  const json recording =
      recording_of(script_with({"topic orders", "producer orders count=1", "consumer orders"}, 20'000));
  EXPECT_LT(recording["messages"].back()["left"], 2000);
  EXPECT_LT(recording["changes"].size(), 60U);
  for (const char* kind : {"Fetch", "ConsumerGroupHeartbeat", "BrokerHeartbeat", "AppendEntries"}) {
    const auto pulses = matching(recording["pulses"], {{"kind", kind}});
    EXPECT_TRUE(std::ranges::any_of(pulses, [](const json& pulse) { return pulse["end"] > 15'000; })) << kind;
  }
}

TEST(Recording, has_no_message_from_a_dead_member) {
  const json recording = recording_of(script_with({"topic orders", "consumer orders", "500@kill owner"}, 1000));
  EXPECT_LT(matching(recording["messages"], {{"from", "consumers-1"}}).back()["left"], 500);
}

// Each timer is followed by what it announces.
TEST(Recording, has_the_timers_that_run_out) {
  const auto expect_timer = [](const json& script, double at, const char* kind, const char* event, double delay_max) {
    const json recording = recording_of(script);
    const auto timers = matching(state_at(recording, at)["timers"], {{"kind", kind}});
    const auto events = matching(recording["events"], {{"kind", event}});
    const auto next = std::ranges::find_if(events, [&](const json& found) { return found["at"] > at; });
    ASSERT_FALSE(timers.empty() || next == events.end()) << kind;
    EXPECT_LE(timers[0]["start"], at) << kind;
    EXPECT_NEAR((*next)["at"].get<double>() - timers[0]["end"].get<double>(), delay_max / 2, delay_max / 2) << kind;
    EXPECT_THAT(matching(state_at(recording, (*next)["at"].get<double>() + 1)["timers"], {{"end", timers[0]["end"]}}),
                IsEmpty());
  };
  const std::string topic = "topic orders replicas=2,3";
  expect_timer(script_with({topic, "10@power-cut 2"}, 3000), 20, "broker session", "fenced", 10);
  expect_timer(script_with({topic, "10@power-cut controller"}, 3000), 20, "election", "controller", 20);
  expect_timer(
      script_with({topic, "consumer orders", "500@kill owner"}, 4000,
                  {{"group.consumer.session.timeout.ms", 2000}, {"group.consumer.heartbeat.interval.ms", 100}}),
      600, "member session", "member", 10);
  expect_timer(script_with({topic + " retention.ms=1000", "producer orders count=1"}, 2000,
                           {{"log.retention.check.interval.ms", 100}, {"log.initial.task.delay.ms", 0}}),
               100, "retention", "deleted", 110);

  // The leader gives up sooner if the link closes meanwhile.
  const json lagging = recording_of(script_with({topic, "producer orders every_ms=100", "10@cut 2 3"}, 10'000));
  EXPECT_LE(matching(lagging["events"], {{"kind", "isr"}}).at(0)["at"],
            matching(state_at(lagging, 500)["timers"], {{"kind", "replica lag"}, {"owner", 3}}).at(0)["end"]);

  const json lingering = recording_of(script_with({topic, "producer orders linger.ms=20 count=3 acks=1"}, 50));
  const json state = state_at(lingering, 15);
  EXPECT_EQ(state["producers"]["producer-1"]["batches"]["1"],
            json({{"partition", "orders-0"}, {"records", {1, 2, 3}}, {"count", 3}, {"state", "open"}}));
  EXPECT_NEAR(matching(lingering["messages"], {{"kind", "Produce"}}).at(0)["left"],
              matching(state["timers"], {{"kind", "linger"}}).at(0)["end"], 2);
}

TEST(Recording, shows_what_a_power_cut_takes_from_each_log) {
  const auto logs_after_the_cut = [](const std::string& durability) {
    const json recording = recording_of(script_with(
        {"topic orders ottla.durability=" + durability, "producer orders count=12", "200@power-cut all"}, 300));
    std::vector<size_t> sizes;
    const json state = state_at(recording, 300);
    for (const json& replica : state["partitions"]["orders-0"]["replicas"]) sizes.push_back(replica["log"].size());
    return sizes;
  };
  EXPECT_THAT(logs_after_the_cut("persisted"), ElementsAre(12, 12, 12));
  EXPECT_THAT(logs_after_the_cut("replicated"), Contains(0));
}

TEST(Recording, says_where_kafka_differs_only_when_that_happens) {
  const auto notes = [](const std::string& step) {
    std::vector<std::string> ids;
    const json recording = recording_of(script_with({"topic orders replicas=2,3,1", step}, 2500));
    for (const json& note : matching(recording["notes"], {{"layer", "replication"}})) ids.push_back(note["id"]);
    return ids;
  };
  EXPECT_THAT(notes("10@kill leader"), ElementsAre("refused-port"));
  EXPECT_THAT(notes("10@power-cut leader"), ElementsAre("broker-session"));
  EXPECT_THAT(notes("10@producer orders count=1"), ElementsAre("pushed-records"));
}

TEST(Recording, lists_a_refused_step_and_continues) {
  const json recording = recording_of(script_with({"30@kill 2", "10@kill 1", "20@kill 1", "25@now", "99@kill 3"}, 40));
  ASSERT_EQ(recording["steps"].size(), 4U);
  EXPECT_THAT(recording["steps"][1]["error"].get<std::string>(), HasSubstr("node 1"));
  EXPECT_EQ(recording["steps"][2]["error"], "this is a query, and not a step");
  EXPECT_THAT(event_texts(recording, "node"), ElementsAre("Node 1 is killed.", "Node 2 is killed."));
}

TEST(Recording, narrates_what_leaves_no_message) {
  const auto events = [](const char* kind, const std::vector<std::string>& steps) {
    return event_texts(recording_of(script_with(steps, 1000)), kind);
  };
  const std::string topic = "topic orders replicas=1,2,3";
  const std::string producer = "producer orders count=0 linger.ms=0";
  const auto retry = [&](const std::string& options) {
    return events("recognized",
                  {topic, producer + options, "9@latency 1 2 50", "10@send producer-1", "90@drop producer-1"});
  };
  EXPECT_THAT(retry(""), ElementsAre("Node 1 recognizes the retry of record 1, and stores no second copy."));
  EXPECT_THAT(retry(" enable.idempotence=false"), ElementsAre());
  EXPECT_THAT(events("stuck", {topic, producer, "10@send producer-1", "100@kill 1,2", "900@send producer-1"}),
              ElementsAre("producer-1 has record 2 to send, but knows no leader for it."));
  EXPECT_THAT(events("synced", {"topic orders replicas=2 ottla.durability=persisted", producer, "10@send producer-1"}),
              ElementsAre("Node 2 has synced record 1 to its disk."));
  EXPECT_THAT(
      events("processed", {topic, producer, "consumer orders group.id=a record_ms=50", "200@send producer-1 2"}),
      ElementsAre("a-1 has processed record 1, and still lags behind by 1.", "a-1 has processed record 2."));
}

TEST(StateObject, erases_the_old_members_of_an_object_that_comes_back) {
  StateObject state;
  state["batch"].set("node", 1);
  state["batch"].set("state", "in flight");
  EXPECT_EQ(state.take_patch().text(), R"({"batch":{"node":1,"state":"in flight"}})");
  EXPECT_FALSE(state["batch"].set("node", 1));
  EXPECT_FALSE(state.has_changed());
  state.erase("batch");
  state["batch"].set("state", "open");
  EXPECT_EQ(state.take_patch().text(), R"({"batch":{"node":null,"state":"open"}})");
}

}  // namespace
}  // namespace ottla::sim
