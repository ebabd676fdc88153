// A simulation that a person steps through: real brokers in a World, clients that work while time runs, and queries
// about all of it. Steps and queries are lines of text, so every language and the shell use the same commands.
//
//   auto lab = Lab::open({.seed = 7, .node_count = 3});
//   lab->execute("topic orders replication_factor=3");
//   lab->execute("producer orders acks=all every_ms=1");  // "producer-1"
//   lab->execute("run 60");
//   lab->execute("kill leader");
//   lab->execute("explain orders");                      // "The high watermark is at 57: ..."
//   lab->table("history orders");
//   lab->rewind(Duration::from_ms(60));                  // another lab: the same steps up to there
//
// Queries change nothing. So a lab is a function of its options and steps, to the last byte. lab.cc has a table of
// all commands.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/sim/lab/group_history.h"
#include "core/sim/lab/lab_producer.h"
#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/roles.h"
#include "core/sim/lab/table.h"
#include "core/sim/lab/topic_history.h"
#include "core/sim/lab/transaction_history.h"

namespace ottla::sim {

class Lab {
 public:
  // `before_start` is called before the nodes start, so that an observer sees everything.
  static LabResult<std::unique_ptr<Lab>> open(const LabOptions& options,
                                              const std::function<void(Lab&)>& before_start = nullptr);

  // Executes a step, or a query whose result is a text. A step that creates a client returns its name.
  LabResult<std::string> execute(std::string_view line);
  LabResult<Table> table(std::string_view line);
  // Replays the same steps, and stops at this time. A step that came at exactly this time is not taken.
  LabResult<std::unique_ptr<Lab>> rewind(Duration to) const;
  [[nodiscard]] Duration now() const { return world_.now(); }

  struct RecordedStep {
    Duration at;
    bool before_start;
    std::string line;
    // The step's line with numbers and names in place of roles.
    std::string resolved{};
  };
  // With these and now(), another lab can repeat this one.
  [[nodiscard]] const LabOptions& options() const { return options_; }
  [[nodiscard]] const std::vector<RecordedStep>& recorded_steps() const { return recorded_steps_; }
  // The step "run", up to a time that is not in the past.
  void run_to(Duration time);

  // --- For observers
  LabWorld& world() { return world_; }
  [[nodiscard]] const std::list<LabProducer>& producers() const { return producers_; }
  [[nodiscard]] const LabMembers& members() const { return members_; }
  [[nodiscard]] const std::list<GroupHistory>& groups() const { return groups_; }
  [[nodiscard]] const std::list<TopicHistory>& histories() const { return histories_; }
  // The node whose log consumers get: the leader, or else the best of those that may lead.
  BrokerId serving_node(const TopicPartition& partition);

 private:
  explicit Lab(const LabOptions& options) : options_(options), world_(options) {}

  using Command = LabResult<std::string> (Lab::*)(Step& step);
  using TableQuery = LabResult<Table> (Lab::*)(Step& step);
  template <class Function>
  struct Entry {
    std::string_view name;
    Function function;
  };

  // --- Steps
  LabResult<std::string> create_topic(Step& step);
  LabResult<std::string> run(Step& step);
  LabResult<std::string> add_producer(Step& step);
  LabResult<std::string> add_consumer(Step& step);
  LabResult<std::string> add_worker(Step& step);
  std::string add_member(std::unique_ptr<LabMember> new_member);
  // The first FindCoordinator request creates the coordinator's topic, which takes a while. So this sends one
  // beforehand.
  void create_coordinator_topics();
  SimClient& admin();
  std::string next_name(const std::string& group);
  LabMember::Membership membership(Step& step, std::string default_group);
  LabResult<std::string> change(Step& step, LabWorld::NodeState state);
  LabResult<std::string> change(Step& step, LabMember& member, LabWorld::NodeState state);
  LabResult<std::string> kill(Step& step) { return change(step, LabWorld::NodeState::killed); }
  LabResult<std::string> cut_power(Step& step) { return change(step, LabWorld::NodeState::lost_power); }
  LabResult<std::string> pause(Step& step) { return change(step, LabWorld::NodeState::paused); }
  LabResult<std::string> start(Step& step) { return change(step, LabWorld::NodeState::running); }
  LabResult<std::string> stop(Step& step);
  LabResult<std::string> set_links(Step& step, const Roles::Links& links, bool is_cut);
  LabResult<std::string> cut(Step& step) { return set_links(step, roles(step).links(), true); }
  LabResult<std::string> isolate(Step& step) { return set_links(step, roles(step).links_to_all(), true); }
  LabResult<std::string> heal(Step& step);
  LabResult<std::string> slow(Step& step);
  LabResult<std::string> latency(Step& step);
  LabResult<std::string> set_disk(Step& step, bool is_full);
  LabResult<std::string> fill_disk(Step& step) { return set_disk(step, true); }
  LabResult<std::string> free_disk(Step& step) { return set_disk(step, false); }
  LabResult<std::string> refuse(Step& step);
  LabResult<std::string> send(Step& step);
  LabResult<std::string> drop(Step& step);
  // Fails if the step is not in order. From here on it counts as taken, whatever comes of it.
  LabResult<> record_step(Step& step);
  void sample_histories();

  // --- Queries
  LabResult<std::string> explain(Step& step);
  LabResult<std::string> leader(Step& step);
  LabResult<std::string> node(Step& step);
  LabResult<std::string> member_name(Step& step);
  LabResult<std::string> state(Step& step);
  LabResult<std::string> requests(Step& step);
  LabResult<std::string> time(Step& step);
  LabResult<std::string> last_error(Step& step);
  LabResult<std::string> script(Step& step);
  LabResult<std::string> record_script(Step& step);
  LabResult<Table> history(Step& step);
  LabResult<Table> deliveries(Step& step);
  LabResult<Table> log(Step& step);
  LabResult<Table> lost(Step& step);
  LabResult<Table> summary(Step& step);
  LabResult<Table> duplicates(Step& step);
  LabResult<Table> steps(Step& step);
  LabResult<Table> clients(Step& step);
  LabResult<Table> list_partitions(Step& step);
  LabResult<Table> handled(Step& step);

  // --- Workloads and the trace
  LabResult<std::string> run_workload(Step& step);
  LabResult<Table> events(Step& step);
  [[nodiscard]] LabResult<std::unique_ptr<Lab>> replay(const LabOptions& options, Duration to,
                                                       const std::function<void(const Lab&)>& opened = nullptr) const;
  // The topic that the step names, or all of them.
  std::vector<TopicPartition> partitions(Step& step);

  // Each reads the next word, and refuses the step if it names nothing that is there.
  Roles roles(Step& step);
  TopicPartition partition(Step& step);
  LabProducer* producer(Step& step);
  LabMember* member(std::string_view name);
  bool names_producer(const Step& step);  // in its next word
  // Reads the next word only if it is the name of a member, or "owner". Otherwise it returns null.
  LabMember* optional_member(Step& step);
  LabMember* required_member(Step& step);
  [[nodiscard]] std::vector<std::string> member_names() const;
  GroupHistory* group(Step& step, const std::string& name);
  TransactionHistory* transaction(Step& step, const std::string& id);

  struct WorkloadRun {
    std::string name;
    int replication_factor;
  };

  const LabOptions options_;
  std::optional<WorkloadRun> workload_run_;  // a run of the simulator's tests, which took place in another world
  LabWorld world_;
  std::vector<RecordedStep> recorded_steps_;
  SimClient* admin_ = nullptr;
  std::list<TopicHistory> histories_;
  std::list<LabProducer> producers_;
  LabMembers members_;
  std::list<GroupHistory> groups_;
  std::list<TransactionHistory> transactions_;
};

}  // namespace ottla::sim
