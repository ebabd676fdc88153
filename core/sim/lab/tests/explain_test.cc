// Checks each sentence of `explain` against the state that it describes: in stories that lead to every kind of sentence,
// and after random steps. claims_testing.h says how a sentence is checked.
#include "core/foundation/base/tests/environment_testing.h"
#include "core/sim/lab/tests/claims_testing.h"
#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

// A line is a step, or after "> " a text that some explanation must have contained since the last such line.
struct Story {
  const char* title;
  size_t node_count;
  std::map<std::string, std::string> settings;
  std::vector<std::string> lines;
};

std::vector<Story> stories() {
  const std::string topic = "topic orders replicas=1,2,3";
  const std::string producer = "producer orders count=0 linger.ms=0";
  const std::map<std::string, std::string> short_session{{"group.consumer.session.timeout.ms", "1000"},
                                                         {"group.consumer.heartbeat.interval.ms", "100"}};
  return {
      {"a record on its way",
       3,
       {},
       {topic, "producer orders count=0 linger.ms=5", "> The log of orders-0 is empty.",
        "> producer-1 has had no record to send yet.", "send producer-1", "run 20",
        "> producer-1 is waiting for the metadata of orders.",
        "> producer-1 is filling a batch that begins with \"order 1\", for up to 5 ms (linger.ms).",
        "> producer-1 has \"order 1\" in its buffer.",
        "> producer-1 has sent \"order 1\" to node 1, and is waiting for the response.",
        "> The high watermark is at 0: the leader is waiting for nodes 2 and 3 to confirm offset 0.",
        "> The high watermark is at 1, the end of the log: every in-sync replica has confirmed all records.",
        "> producer-1 is not waiting for anything: it has an acknowledgement for 1 record."}},
      {"a persisted topic",
       1,
       {},
       {"topic orders ottla.durability=persisted", producer + " acks=0", "send producer-1 2", "run 20",
        "> the leader is waiting for node 1 to confirm a sync of offset 0.",
        "> The high watermark is at 2, the end of the log.",
        "> it has sent 2 records, and acks=0 asks for no response."}},
      {"followers that hold up a record",
       5,
       {},
       {"topic orders replicas=1,2,3,4,5", producer, "run 5", "slow 2 10", "latency 1 3 10", "cut 1 4", "pause 5",
        "send producer-1", "run 30", "> Node 5 is paused. Node 4 is cut off from the leader.", "> Node 2 is slow.",
        "> Node 3 is far from the leader.", "power-cut 5", "run 1", "> Node 5 has no power."}},
      {"no majority is left",
       3,
       {{"min.insync.replicas", "1"}},
       {topic, producer, "run 5", "kill 1,2", "send producer-1", "run 3000",
        "> Node 1, which was killed, still counts as the leader of orders-0. A controller needs a majority of the 3 "
        "voters, but only node 3 is running.",
        "stop 3", "run 11000", "> No voter is running, so no controller can act.", "restart 1", "run 10",
        "> Node 1 counts as the leader of orders-0, but is not serving it."}},
      {"a leader without followers",
       3,
       {},
       {topic, producer, "run 5", "stop 2,3", "run 11000", "restart all", "run 3000", "isolate 1", "kill 2",
        "send producer-1", "run 5", "> A controller needs a majority of the voters, but none of them can reach one."}},
      {"a new controller",
       3,
       {},
       {"topic orders partitions=3 replicas=1,2,3", "run 5", "power-cut controller", "run 4000",
        "> The voters have to elect a controller first.", "> The controller has not changed that yet."}},
      {"a replaced leader",
       3,
       {},
       {topic, producer, "run 5", "isolate 1", "send producer-1", "run 5000",
        "> Nodes 2 and 3 are cut off from the leader.", "> Node 1 still believes that it is the leader.",
        "> to node 1, and is waiting for the response. The leader is node 2 now."}},
      {"a refused record",
       3,
       {{"min.insync.replicas", "3"}},
       {topic, producer, producer + " acks=1", "run 5", "kill follower", "run 100", "send producer-1",
        "send producer-2", "run 50",
        "> producer-1 has to send \"order 1\" again, because a request failed with NOT_ENOUGH_REPLICAS. Only nodes 1 "
        "and",
        "> The high watermark is at 0. Only nodes 1 and"}},
      {"no leader",
       5,
       {{"min.insync.replicas", "2"}},
       {"topic orders replicas=1,2", "run 5", "kill 2", "run 3000", "kill 1", "run 3000",
        "> orders-0 has no leader. A clean election needs node 1, which was killed, or node 2, which was killed.",
        "restart 2", "run 1000", "> orders-0 has no leader. Node 2 is eligible."}},
      {"all power is lost",
       3,
       {},
       {topic, "run 5", "power-cut all", "restart 1,2", "run 6000",
        "> No replica is sure to have every committed record."}},
      {"full disks",
       3,
       {{"min.insync.replicas", "3"}},
       {topic, "run 5", "full-disk 2", "run 3000", "> A follower has reported a full disk", "full-disk 1", "run 3000",
        "> The leader has found its disk full"}},
      {"a producer in trouble",
       1,
       {},
       {"topic orders",
        producer + " request.timeout.ms=100 delivery.timeout.ms=5000 buffer.memory=100",
        "run 5",
        "send producer-1",
        "run 5",
        "pause 1",
        "send producer-1",
        "run 1",
        "drop producer-1",
        "run 1",
        "> producer-1 has to send \"order 2\" again, because it lost a connection.",
        "resume 1",
        "run 500",
        "pause 1",
        "send producer-1",
        "run 8000",
        "> because a request got no response in time.",
        "> 1 record failed.",
        "send producer-1 4",
        "run 20000",
        "> producer-1 has used up buffer.memory, so send() blocks.",
        "> 5 records failed."}},
      {"a retry behind a later batch",
       1,
       {},
       {"topic orders", producer + " batch.size=1 enable.idempotence=false max.in.flight.requests.per.connection=5",
        "run 5", "refuse 1", "send producer-1 2", "run 10", "> producer-1 has to send \"order 1\" again."}},
      {"a group",
       1,
       short_session,
       {"topic orders",
        producer,
        "consumer orders group.id=billing record_ms=5",
        "> billing-1 starts with the first run.",
        "send producer-1",
        "run 100",
        "> billing-1 has yet to join its group.",
        "> billing-1 is looking up where to start in orders-0.",
        "> billing-1 is at offset 0 of orders-0, and the high watermark is at 1.",
        "> billing-1 is processing \"order 1\" from orders-0, and takes 5 ms per record.",
        "> billing-1 is at the high watermark of orders-0, so it has nothing more to read.",
        "consumer orders group.id=billing",
        "run 300",
        "> billing-2 is idle: each partition already has a consumer in its group.",
        "kill billing-1",
        "run 800",
        "> billing-2 has no partition. Nobody in the group is reading orders-0. Its last owner, billing-1, was killed. "
        "The "
        "group still counts it as a member, because its session of 1 s has not timed out.",
        "run 400",
        "> billing-1 was killed. The group does not count it as a member.",
        "> billing-2 is reading orders-0.",
        "pause billing-2",
        "> billing-2 is paused.",
        "resume billing-2",
        "stop billing-2",
        "run 10",
        "> billing-2 was closed. The group still counts it as a member.",
        "restart billing-2",
        "consumer orders group.id=late auto.offset.reset=none",
        "run 200",
        "> late-1 has failed with OFFSET_OUT_OF_RANGE.",
        "kill 1",
        "> billing-1 was killed. The group has no coordinator at the moment.",
        "> billing-2 is at offset 1 of orders-0. Node 1, which was killed,"}},
      {"workers",
       1,
       short_session,
       {"topic orders",
        "topic invoices",
        producer,
        "worker orders invoices group.id=billing commit=transaction",
        "consumer invoices group.id=audit",
        "run 200",
        "> billing-1 has no open transaction.",
        "send producer-1",
        "run 100",
        "> billing-1 has read \"order 1\".",
        "> billing-1 is writing its output for \"order 1\".",
        "> billing-1 has written its output for \"order 1\", but has not finished its commit.",
        "> The latest transaction of billing-1 is committing.",
        "> The latest transaction of billing-1 is committed.",
        "kill billing-1 before=commit",
        "send producer-1",
        "run 100",
        "> is open. In invoices-0, read_committed consumers stop at its first record, offset 2 (the last stable "
        "offset).",
        "> audit-1 is at offset 2 of invoices-0, where an unfinished transaction begins",
        "restart billing-1",
        "run 1500",
        "> is aborting.",
        "> is aborted.",
        "kill billing-1",
        "> billing-1 was killed. The group still counts it",
        "topic receipts",
        "worker orders receipts group.id=shop commit=first",
        "run 300",
        "> shop-1 has committed its offset past \"order 1\" and 1 more, but has not written its output.",
        "kill 1",
        "> Transactions have no coordinator at the moment."}},
      {"a clean stop",
       3,
       {},
       {topic, producer, "run 5", "kill 2", "stop 3", "run 11000", "send producer-1", "run 10", "> Node 2 was killed.",
        "> Node 3 was shut down."}},
  };
}

class Explain : public LabTest {
 protected:
  void start(LabOptions options) {
    checker_.reset();
    options.settings.try_emplace("min.insync.replicas", options.node_count > 2 ? "2" : "1");
    open(options);
    checker_.emplace(*lab_);
  }
  void check() {
    for (std::string& text : checker_->check_all()) seen_.insert(std::move(text));
  }
  // Checks the explanations after every so many events.
  void run(Duration time, uint64_t interval) {
    lab_->run_to(lab_->now());
    uint64_t events = 0;
    const auto look = [&] {
      if (events++ % interval == 0) check();
      return HasFailure();
    };
    lab_->world().world().run_until(look, time);
  }

  void play(const Story& story) {
    SCOPED_TRACE(story.title);
    start({.node_count = story.node_count, .settings = story.settings});
    bool follows_text = true;
    for (const std::string& line : story.lines) {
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
    for (int step = 0; step < 40 && !HasFailure(); ++step) {
      (void)lab_->execute(random_step(prng));
      const bool is_long = prng.chance(1, 5);
      run(Duration::from_us(prng.between(0, is_long ? 2'500'000 : 10'000)), is_long ? 50 : 5);
    }
  }

  std::optional<ClaimChecker> checker_;
  std::set<std::string> seen_;
};

TEST_F(Explain, is_true_in_stories_that_lead_to_every_sentence) {
  std::optional<std::set<std::string>> unused;
  for (const Story& story : stories()) {
    play(story);
    if (HasFailure()) return;
    const std::set<std::string> unused_here = checker_->unused_patterns();
    if (!unused) unused = unused_here;
    std::erase_if(*unused, [&](const std::string& pattern) { return !unused_here.contains(pattern); });
  }
  EXPECT_EQ(*unused, std::set<std::string>());
}

TEST_F(Explain, is_true_after_random_steps) {
  for (uint64_t seed = first_seed(); seed < first_seed() + seed_count(12) && !HasFailure(); ++seed)
    take_random_steps(seed);
}

}  // namespace
}  // namespace ottla::sim
