// Streams groups, from the point of view of their members.
#include <gtest/gtest.h>

#include <list>

#include "core/coordinators/group/state/wire_values.h"
#include "core/coordinators/group/tests/members_testing.h"
#include "core/coordinators/group/tests/request_testing.h"
#include "core/foundation/model/limits/groups.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/records/metadata_settings.h"

namespace ottla::group_testing::streams_test {
namespace {

using Request = wire::StreamsGroupHeartbeatRequest;
using Response = wire::StreamsGroupHeartbeatResponse;
using Statuses = std::vector<StreamsStatus::Code>;
using enum StreamsStatus::Code;

// kTopicA is repartitioned into kTopicB, which is counted. So there are eight tasks, and four of them are stateful.
Topology word_count() {
  return {0,
          {{.id = "0", .sources = {kTopicA}, .repartition_sinks = {kTopicB}},
           {.id = "1",
            .repartition_sources = {{kTopicB}},
            .changelogs = {{metadata_testing::topic_name(2), 0, 3, {{"cleanup.policy", "compact"}}}},
            .copartitions = {{{}, {0}}}}}};
}

struct Cluster {
  explicit Cluster(uint64_t seed = 1) : fixture(seed) {
    fixture.context.node = &node;
    EXPECT_TRUE(node.set("group.streams.initial.rebalance.delay.ms", "0", ConfigSource::static_broker).ok());
    set_topics(3);
  }
  // The first `count` topics of word_count() exist, and the group has no settings.
  void set_topics(size_t count, size_t partitions = 4) {
    fixture.set_image(metadata_testing::cluster_of(count, partitions));
  }
  void set(std::string_view name, std::string_view value) {
    apply(wire::ConfigRecord{static_cast<int8_t>(ConfigResource::Type::group), "g", name, value});
  }
  void apply(const auto& record) {
    RecordList records;
    records.add(record);
    fixture.context.image = metadata_testing::applied(fixture.context.image, records);
  }
  std::string_view state() { return fixture.groups().list().at(0).state; }

  SettingValues node{SettingScope::node, SettingProfile::node};
  GroupFixture fixture;
  std::vector<std::vector<StreamsTopic>> creations;
};

// Behaves as a thread of Kafka Streams does: it reports its tasks after a change, and after a failed request.
struct Thread {
  Thread(Cluster& in, std::string member, std::string of_process)
      : cluster(in), id(std::move(member)), process(std::move(of_process)) {}

  // The response is lost, unless the caller reads it.
  ExchangePtr send(const std::function<void(Request&)>& change = {}) {
    wire::Arena arena;
    Request request;
    request.group_id = "g";
    request.member_id = std::string_view(id);
    request.member_epoch = epoch;
    request.instance_id = to_nullable(instance);
    request.endpoint_information_epoch = endpoint_epoch;
    if (std::exchange(reported, std::nullopt) != owned) write_tasks<Request::TaskIds>(request, owned, arena);
    if (epoch == 0) {
      request.rebalance_timeout_ms = 60'000;
      request.process_id = std::string_view(process);
      request.user_endpoint = arena.make<Request::Endpoint>({std::string_view(process), 80});
      request.topology =
          arena.make<Request::Topology>({topology.epoch, subtopology_list<Request::Subtopology>(topology, arena)});
    }
    if (change) change(request);
    DecodedRequest<Request> sent(request, 0);
    const auto create = [&](auto topics) { cluster.creations.emplace_back(topics.begin(), topics.end()); };
    cluster.fixture.groups().streams().heartbeat(*sent.request, {"client", "10.0.0.1"}, create, sent.reply());
    cluster.fixture.commit();
    return sent.exchange;
  }
  // Takes new tasks at once, and keeps the others until revoke().
  ErrorCode heartbeat(const std::function<void(Request&)>& change = {}) {
    last = send(change);
    if (last->refused) return *last->refused;
    response = last->read<Response>();
    const ErrorCode error = error_from_wire(response.error_code);
    if (error == ErrorCode::fenced_member_epoch || error == ErrorCode::unknown_member_id) reset();
    if (error != ErrorCode::none) return error;
    reported = owned;
    epoch = response.member_epoch;
    endpoint_epoch = response.endpoint_information_epoch;
    if (response.partitions_by_user_endpoint) read_endpoints();
    EXPECT_EQ(response.active_tasks.is_null(), response.warmup_tasks.is_null());
    if (!response.active_tasks) return error;
    assigned = read_tasks(*response.active_tasks, *response.standby_tasks);
    std::erase_if(owned,
                  [&](const auto& task) { return std::ranges::binary_search(assigned, task.as(TaskRole::active)); });
    owned = union_of(owned, assigned);
    return error;
  }
  void read_endpoints() {
    endpoints.clear();
    for (const auto& entry : *response.partitions_by_user_endpoint) {
      size_t& count = endpoints[std::string(entry.user_endpoint.host.view())] = 0;
      for (const auto& list : entry.active_partitions) count += list.partitions.size();
      for (const auto& list : entry.standby_partitions) count += list.partitions.size();
    }
  }
  void revoke() { owned = assigned; }
  void reset() {
    epoch = 0;
    owned = assigned = {};
    reported.reset();
  }
  void leave(int32_t with_epoch = kLeaveEpoch) {
    epoch = with_epoch;
    send();
    reset();
  }
  [[nodiscard]] ptrdiff_t count(TaskRole role) const { return std::ranges::count(owned, role, &AssignedTask::role); }
  // Of a new heartbeat.
  Statuses statuses() {
    EXPECT_EQ(heartbeat(), ErrorCode::none);
    Statuses codes;
    for (const auto& status : *response.status) codes.push_back(static_cast<StreamsStatus::Code>(status.status_code));
    return codes;
  }

  Cluster& cluster;
  std::string id;
  std::string process;
  std::optional<std::string> instance;
  Topology topology = word_count();
  int32_t epoch = 0;
  int32_t endpoint_epoch = -1;
  Tasks owned;
  Tasks assigned;
  std::optional<Tasks> reported;
  std::map<std::string, size_t> endpoints;  // the number of partitions of each host
  ExchangePtr last;
  Response response;
};

void settle(std::initializer_list<Thread*> threads) {
  for (int round = 0; round < 5; ++round) {
    for (Thread* thread : threads) {
      EXPECT_EQ(thread->heartbeat(), ErrorCode::none);
      thread->revoke();
    }
  }
}

class StreamsGroupTest : public testing::Test, public Cluster {
 protected:
  Thread a{*this, "a", "p"};
  Thread b{*this, "b", "q"};
};

TEST_F(StreamsGroupTest, has_tasks_only_while_its_topics_exist) {
  set_topics(0);
  EXPECT_EQ(a.statuses(), Statuses{missing_source_topics});
  EXPECT_EQ(a.response.heartbeat_interval_ms, 5000);
  EXPECT_EQ(state(), "NotReady");
  EXPECT_TRUE(creations.empty());
  set_topics(1);
  EXPECT_EQ(a.statuses(), Statuses{missing_internal_topics});
  EXPECT_TRUE(a.assigned.empty());
  set_topics(3);
  EXPECT_EQ(a.statuses(), Statuses{});
  EXPECT_EQ(a.count(TaskRole::active), 8);
  EXPECT_EQ(state(), "Stable");
  set_topics(0);
  a.heartbeat();
  EXPECT_TRUE(a.assigned.empty());
}

TEST_F(StreamsGroupTest, asks_for_internal_topics_one_request_at_a_time_and_reports_a_refusal) {
  set_topics(2);
  settle({&a, &b});
  ASSERT_EQ(creations.size(), 1U);
  EXPECT_EQ(creations[0],
            (std::vector<StreamsTopic>{{metadata_testing::topic_name(2), 4, 3, {{"cleanup.policy", "compact"}}}}));
  fixture.groups().streams().on_topic_creation_ended("g", "Too few brokers.");
  a.heartbeat();
  EXPECT_TRUE((*a.response.status)[0].status_detail.view().ends_with(". Too few brokers."));
  EXPECT_EQ(creations.size(), 1U);
  fixture.advance_time(Duration::from_s(2));
  settle({&a, &b});
  EXPECT_EQ(creations.size(), 2U);
}

TEST_F(StreamsGroupTest, follows_its_settings) {
  set("streams.initial.rebalance.delay.ms", "2000");
  set("streams.heartbeat.interval.ms", "7000");
  set("streams.session.timeout.ms", "60000");
  EXPECT_EQ(a.statuses(), Statuses{assignment_delayed});
  EXPECT_EQ(b.statuses(), Statuses{assignment_delayed});
  EXPECT_EQ(state(), "Assigning");
  fixture.advance_time(Duration::from_s(2));
  EXPECT_EQ(a.statuses(), Statuses{});
  EXPECT_EQ(a.owned.size(), 4U);
  set("streams.num.standby.replicas", "1");
  settle({&a, &b});
  EXPECT_EQ(a.count(TaskRole::standby), 2);
  fixture.advance_time(Duration::from_s(59));
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(a.response.heartbeat_interval_ms, 7000);
  fixture.advance_time(Duration::from_s(1));
  EXPECT_EQ(b.heartbeat(), ErrorCode::unknown_member_id);
  fixture.context.settings.streams_size_max = 1;
  EXPECT_EQ(b.heartbeat(), ErrorCode::group_max_size_reached);
}

TEST_F(StreamsGroupTest, a_standby_task_becomes_active_without_being_revoked) {
  set("streams.num.standby.replicas", "1");
  settle({&a, &b});
  b.leave();
  a.send();
  EXPECT_EQ(a.heartbeat(), ErrorCode::none) << "it has missed a response";
  EXPECT_EQ(a.count(TaskRole::active), 8);
  EXPECT_EQ(state(), "Stable");
}

TEST_F(StreamsGroupTest, a_commit_with_an_older_epoch_counts_only_for_tasks_that_were_active_since) {
  set("streams.num.standby.replicas", "1");
  settle({&a, &b});
  const Member before{"g", "a", a.epoch};
  const Tasks had = a.owned;
  b.leave();
  settle({&a});
  fixture.fail_over();
  for (const AssignedTask& task : a.owned) {
    EXPECT_EQ(fixture.accepts_commits(before, task.subtopology == "0" ? kTopicA : kTopicB, task.partition.value()),
              std::ranges::binary_search(had, task));
  }
}

TEST_F(StreamsGroupTest, a_static_member_gets_its_tasks_back_without_a_rebalance) {
  a.instance = "one";
  settle({&a, &b});
  const Tasks had = a.owned;
  Thread next(*this, "next", "p");
  next.instance = "one";
  EXPECT_EQ(next.heartbeat(), ErrorCode::unreleased_instance_id);
  a.leave(kStaticLeaveEpoch);
  EXPECT_EQ(next.heartbeat(), ErrorCode::none);
  EXPECT_EQ(next.owned, had);
  EXPECT_EQ(next.epoch, b.epoch);
}

TEST_F(StreamsGroupTest, a_shutdown_reaches_all_members_until_the_group_is_empty) {
  const auto shut_down = [](Request& request) { request.shutdown_application = true; };
  settle({&a});
  b.epoch = kLeaveEpoch;
  EXPECT_EQ(b.heartbeat(shut_down), ErrorCode::unknown_member_id);
  EXPECT_EQ(b.statuses(), Statuses{});
  b.epoch = kLeaveEpoch;
  EXPECT_EQ(b.heartbeat(shut_down), ErrorCode::none);
  EXPECT_EQ(a.statuses(), Statuses{shutdown_application});
  a.leave();
  EXPECT_EQ(a.statuses(), Statuses{});
}

TEST_F(StreamsGroupTest, takes_another_topology_only_while_it_is_empty) {
  settle({&a});
  b.topology = {1, {{.id = "0", .sources = {kTopicA}}}};
  EXPECT_EQ(b.heartbeat(), ErrorCode::invalid_request);
  a.leave();
  EXPECT_EQ(b.statuses(), Statuses{});
  EXPECT_EQ(b.owned.size(), 4U);
  EXPECT_EQ(a.statuses(), Statuses{stale_topology});
}

TEST_F(StreamsGroupTest, endpoints_are_sent_after_a_change_and_after_a_load) {
  settle({&a, &b});
  EXPECT_TRUE(a.response.partitions_by_user_endpoint.is_null());
  b.leave();
  fixture.fail_over();
  a.heartbeat();
  EXPECT_EQ(a.endpoints, (std::map<std::string, size_t>{{"p", 8}}));
}

TEST_F(StreamsGroupTest, invalid_requests_change_nothing) {
  settle({&a});
  const std::string before = fixture.groups().hard_state().dump();
  const auto expect_invalid = [](Thread& thread, std::string_view reason, const std::function<void(Request&)>& change) {
    EXPECT_EQ(thread.heartbeat(change), ErrorCode::invalid_request) << reason;
    EXPECT_NE(thread.response.error_message.or_empty().view().find(reason), std::string_view::npos) << reason;
  };
  const int32_t negative = -1;
  const Request::TaskIds tasks[] = {{"9", {}}, {"0", std::span(&negative, 1)}};
  const wire::String pattern = ".*";
  Request::Subtopology part;
  part.source_topic_regex = std::span(&pattern, 1);
  const Request::Topology by_pattern{0, std::span(&part, 1)};
  const std::vector<Request::KeyValue> tags(limits::kStreamsClientTagsMax + 1);
  expect_invalid(b, "ClientTags", [&](Request& r) { r.client_tags = tags; });
  expect_invalid(b, "MemberId", [](Request& r) { r.member_id = ""; });
  expect_invalid(b, "RebalanceTimeoutMs", [](Request& r) { r.rebalance_timeout_ms = -1; });
  expect_invalid(b, "Topology must", [](Request& r) { r.topology = wire::null; });
  expect_invalid(b, "regular expression", [&](Request& r) { r.topology = &by_pattern; });
  expect_invalid(b, "must be empty", [&](Request& r) { r.active_tasks = std::span(tasks); });
  expect_invalid(a, "Topology must", [](Request& r) { r.topology = wire::empty; });
  expect_invalid(a, "together", [](Request& r) { r.standby_tasks = wire::null; });
  expect_invalid(a, "no subtopology", [&](Request& r) { r.active_tasks = std::span(tasks, 1); });
  expect_invalid(a, "negative", [&](Request& r) { r.active_tasks = std::span(tasks + 1, 1); });
  expect_invalid(a, "ProcessId", [](Request& r) { r.process_id = "other"; });
  b.topology.subtopologies[1].changelogs[0].partition_count = 4;
  EXPECT_EQ(b.heartbeat(), ErrorCode::streams_invalid_topology);
  EXPECT_EQ(fixture.groups().hard_state().dump(), before);
}

TEST_F(StreamsGroupTest, a_topology_that_cannot_be_written_leaves_no_trace) {
  b.topology = {0,
                {{.id = "0",
                  .sources = {kTopicA},
                  .changelogs = {{"log", 0, 0, KeyValues(100, {"name", std::string(20'000, 'x')})}}}}};
  EXPECT_EQ(b.heartbeat(), ErrorCode::invalid_request);
  EXPECT_TRUE(creations.empty());
  EXPECT_EQ(a.statuses(), Statuses{});
}

TEST_F(StreamsGroupTest, replaces_an_empty_classic_group_and_back_and_the_offsets_stay) {
  const Member classic = fixture.stable_group(1)[0];
  fixture.commit_offset(classic, kTopicA, 0, 7);
  EXPECT_EQ(a.heartbeat(), ErrorCode::group_id_not_found);
  fixture.leave("g", {{classic.id, {}}});
  settle({&a});
  EXPECT_EQ(fixture.groups().list().at(0).type, "streams");
  EXPECT_EQ(error_of(fixture.join({})), ErrorCode::inconsistent_group_protocol);
  EXPECT_EQ(Consumer(fixture, "c", {kTopicA}).join(), ErrorCode::group_id_not_found);
  a.leave();
  fixture.stable_group(1);
  EXPECT_EQ(fixture.groups().list().size(), 1U);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 7);
}

TEST_F(StreamsGroupTest, is_deleted_and_expires_only_without_members) {
  fixture.context.settings.offset_retention = fixture.context.settings.offset_check_interval = Duration::from_s(1);
  fixture.fail_over();
  settle({&a});
  fixture.commit_offset({"g", "a", a.epoch}, kTopicB, 0, 7);
  fixture.advance_time(Duration::from_s(3));
  EXPECT_EQ(fixture.fetch_offset("g", kTopicB, 0), 7);
  EXPECT_EQ(fixture.delete_group("g"), ErrorCode::non_empty_group);
  a.leave();
  EXPECT_EQ(fixture.delete_group("g"), ErrorCode::none);
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
  settle({&a});
  a.leave();
  fixture.advance_time(Duration::from_s(2));
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
}

// Members join, lag, miss responses, move, leave and crash. Topics and settings change. The coordinator fails over, and
// loses writes.
class History : public Cluster {
 public:
  explicit History(uint64_t seed) : Cluster(seed), prng_(seed) { set("streams.num.standby.replicas", "1"); }

  void step() {
    if (threads_.size() < 2 || (threads_.size() < 6 && prng_.chance(1, 10))) {
      Thread& added = threads_.emplace_back(*this, std::to_string(++last_id_), any_process());
      if (prng_.chance(1, 2)) added.instance = added.id;
    }
    const auto thread = std::next(threads_.begin(), static_cast<ptrdiff_t>(prng_.below(threads_.size())));
    switch (prng_.below(40)) {
      case 0: threads_.erase(thread); break;
      case 1: thread->leave(); break;
      case 2: restart(*thread); break;
      case 3: fixture.fail_over(); break;
      case 4: fixture.log.fail_next_append(LogError::no_space); break;
      case 5: set_topics(prng_.chance(1, 4) ? 2 : 3, 2 + prng_.below(4)); [[fallthrough]];
      case 6: set("streams.num.standby.replicas", std::to_string(prng_.below(3))); break;
      default:
        if (prng_.chance(1, 2)) thread->revoke();
        prng_.chance(1, 6) ? (void)thread->send() : (void)thread->heartbeat();
    }
    expect_exclusive();
  }

  void expect_to_settle() {
    set_topics(3);
    set("streams.num.standby.replicas", "1");
    for (int round = 0; round < 14; ++round) {
      fixture.now = fixture.now + Duration::from_s(10);
      fixture.advance_time(Duration::from_ms(1));
      for (Thread& thread : threads_) {
        thread.heartbeat();
        expect_exclusive();
        thread.revoke();
      }
    }
    EXPECT_EQ(state(), "Stable");
    std::map<std::string, size_t> by_process;
    ptrdiff_t active = 0;
    ptrdiff_t standby = 0;
    for (const Thread& thread : threads_) {
      by_process[thread.process] += thread.owned.size();
      active += thread.count(TaskRole::active);
      standby += thread.count(TaskRole::standby);
    }
    EXPECT_EQ(active, 8) << "tasks are not running";
    EXPECT_EQ(standby, by_process.size() > 1 ? 4 : 0) << "tasks are not running";
    for (const Thread& thread : threads_) EXPECT_EQ(thread.endpoints, by_process);
  }

 private:
  std::string any_process() { return std::to_string(prng_.below(3)); }
  void restart(Thread& thread) {
    thread.leave(thread.instance ? kStaticLeaveEpoch : kLeaveEpoch);
    thread.id = std::to_string(++last_id_);
    thread.process = any_process();
  }
  void expect_exclusive() const {
    std::set<AssignedTask> active;
    std::set<std::pair<std::string, AssignedTask>> in_process;
    for (const Thread& thread : threads_) {
      for (const AssignedTask& task : thread.owned) {
        EXPECT_TRUE(task.role != TaskRole::active || active.insert(task).second) << "a task is active twice";
        EXPECT_TRUE(in_process.emplace(thread.process, task.as(TaskRole::active)).second)
            << "a process has a task twice";
      }
    }
  }

  Prng prng_;
  std::list<Thread> threads_;
  int last_id_ = 0;
};

TEST(StreamsHistory, tasks_are_exclusive_and_all_run_in_the_end) {
  for (uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    History history(seed);
    for (int step = 0; step < 200 && !HasFailure(); ++step) history.step();
    history.expect_to_settle();
    history.fixture.expect_replay_matches_at_every_batch();
  }
}

}  // namespace
}  // namespace ottla::group_testing::streams_test
