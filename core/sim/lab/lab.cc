#include "core/sim/lab/lab.h"

#include <algorithm>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/sim/lab/explain.h"
#include "core/sim/lab/lab_consumer.h"
#include "core/sim/lab/lab_settings.h"
#include "core/sim/lab/lab_worker.h"
#include "core/sim/lab/recording/script.h"
#include "core/sim/lab/recording/simulate.h"
#include "core/sim/lab/stored_log.h"
#include "core/sim/lab/summary.h"
#include "core/sim/world/workloads/workloads.h"

namespace ottla::sim {

namespace {

// Commands that people try, and that look nothing like the right ones.
constexpr std::pair<std::string_view, std::string_view> kLikelyCommands[] = {
    {"writer", "producer"}, {"reader", "consumer"}, {"start", "restart"}, {"crash", "kill"}, {"close", "stop"}};

template <class Reply>
LabResult<Reply> dispatch(Lab& lab, const auto& entries, std::string_view line) {
  Step step(line);
  std::vector<std::string> names;
  for (const auto& entry : entries) {
    if (entry.name == step.command()) return (lab.*(entry.function))(step);
    names.emplace_back(entry.name);
  }
  std::string_view meant = step.command();
  for (const auto& [likely, right] : kLikelyCommands) {
    if (meant == likely) meant = right;
  }
  return Failure(LabError{ErrorCode::invalid_argument, "there is no command \"" + step.command() + "\"" +
                                                           suggest(meant, names, "the commands are")});
}

// If no item has the name, rejects the step with a list of the names that exist, or with `hint` if there are none.
template <class Item>
Item* find_named(Step& step, std::list<Item>& items, auto name_of, const char* what, const std::string& name,
                 const std::string& hint) {
  std::vector<std::string> names;
  for (Item& item : items) {
    if (names.emplace_back(std::invoke(name_of, item)) == name) return &item;
  }
  step.reject("there is no " + std::string(what) + " " + name +
              (names.empty() ? hint : suggest(name, names, "available:")));
  return nullptr;
}

// A workload runs in a world of its own, so the lab's other steps and tables would describe an empty cluster.
LabError workload_has_only_events() {
  return {ErrorCode::invalid_argument,
          "a workload's run has ended, and only its events can be listed; to run steps, start a simulation without a "
          "workload"};
}

// Reads replicas=1,2,3. Each partition begins the list one node later than the one before.
void read_replicas(Step& step, size_t node_count, NewTopic& topic) {
  const std::string given = step.text("replicas", "");
  if (!step.has("replicas")) return;
  std::vector<BrokerId> replicas;
  for (const std::string& item : split_list(given)) {
    const size_t number = parse_integer<size_t>(item).value_or(0);
    const BrokerId node(static_cast<int32_t>(number));
    if (number < 1 || number > node_count || std::ranges::find(replicas, node) != replicas.end()) {
      return step.reject("replicas expects a list of different nodes from 1 to " + std::to_string(node_count) +
                         ", not " + given);
    }
    replicas.push_back(node);
  }
  if (topic.replication_factor > 0 && topic.replication_factor != std::ssize(replicas))
    step.reject("replication_factor differs from the number of replicas; remove it");
  for (int32_t i = 0; i < topic.partition_count; ++i) {
    topic.assignment.push_back(replicas);
    std::ranges::rotate(replicas, replicas.begin() + 1);
  }
}

}  // namespace

LabResult<std::unique_ptr<Lab>> Lab::open(const LabOptions& options, const std::function<void(Lab&)>& before_start) {
  if (options.node_count < 1 || options.node_count > limits::kProcessNodesMax) {
    return Failure(LabError{ErrorCode::invalid_argument, "a simulation has 1 to " +
                                                             std::to_string(limits::kProcessNodesMax) + " nodes, not " +
                                                             std::to_string(options.node_count)});
  }
  // A node warns of a setting without effect. Nobody would read that here, and an experiment with it would mislead.
  for (const auto& [name, value] : options.settings) {
    const Setting* setting = find_setting(SettingScope::node, name);
    const std::string warning = setting == nullptr ? "" : setting_warning(*setting, name);
    if (!warning.empty()) return Failure(LabError{ErrorCode::unsupported_setting, warning});
  }
  if (options.settings.contains("broker.rack")) {
    return Failure(LabError{ErrorCode::unsupported_setting,
                            "broker.rack cannot be set: in a simulated cluster, node 1 is in rack-1, and so on"});
  }
  for (const std::string name : {"offsets.topic.num.partitions", "transaction.state.log.num.partitions"}) {
    if (!options.settings.contains(name) || options.settings.at(name) == "1") continue;
    return Failure(LabError{ErrorCode::unsupported_setting, name + " must be 1: a simulation has one coordinator"});
  }
  std::unique_ptr<Lab> lab(new Lab(options));
  lab->world_.on_stopped = [&self = *lab] { self.sample_histories(); };
  if (before_start) before_start(*lab);
  OTTLA_TRY_DONE(lab->world_.start());
  for (size_t i = 0; i < options.node_count; ++i) {
    lab->world_.world().machine(i).on_turn = [&self = *lab, id = BrokerId(static_cast<int32_t>(i) + 1)] {
      for (TopicHistory& history : self.histories_) history.sample(id);
      for (GroupHistory& group : self.groups_) group.sample();
      for (TransactionHistory& transaction : self.transactions_) transaction.sample();
    };
  }
  return lab;
}

LabResult<std::string> Lab::execute(std::string_view line) {
  static constexpr Entry<Command> kCommands[] = {
      {"topic", &Lab::create_topic},
      {"producer", &Lab::add_producer},
      {"consumer", &Lab::add_consumer},
      {"worker", &Lab::add_worker},
      {"run", &Lab::run},
      {"kill", &Lab::kill},
      {"power-cut", &Lab::cut_power},
      {"restart", &Lab::start},
      {"pause", &Lab::pause},
      {"resume", &Lab::start},
      {"cut", &Lab::cut},
      {"isolate", &Lab::isolate},
      {"heal", &Lab::heal},
      {"slow", &Lab::slow},
      {"latency", &Lab::latency},
      {"full-disk", &Lab::fill_disk},
      {"free-disk", &Lab::free_disk},
      {"refuse", &Lab::refuse},
      {"send", &Lab::send},
      {"stop", &Lab::stop},
      {"drop", &Lab::drop},
      {"explain", &Lab::explain},
      {"leader", &Lab::leader},
      {"node", &Lab::node},
      {"member", &Lab::member_name},
      {"state", &Lab::state},
      {"requests", &Lab::requests},
      {"now", &Lab::time},
      {"error", &Lab::last_error},
      {"script", &Lab::script},
      {"simulate", &Lab::record_script},
      {"workload", &Lab::run_workload},
  };
  if (workload_run_) return Failure(workload_has_only_events());
  return dispatch<std::string>(*this, kCommands, line);
}

LabResult<Table> Lab::table(std::string_view line) {
  static constexpr Entry<TableQuery> kTableQueries[] = {
      {"history", &Lab::history},
      {"deliveries", &Lab::deliveries},
      {"log", &Lab::log},
      {"lost", &Lab::lost},
      {"duplicates", &Lab::duplicates},
      {"steps", &Lab::steps},
      {"clients", &Lab::clients},
      {"handled", &Lab::handled},
      {"events", &Lab::events},
      {"partitions", &Lab::list_partitions},
      {"summary", &Lab::summary},
  };
  if (workload_run_ && Step(line).command() != "events") return Failure(workload_has_only_events());
  return dispatch<Table>(*this, kTableQueries, line);
}

LabResult<std::unique_ptr<Lab>> Lab::rewind(Duration to) const {
  if (workload_run_) return Failure(workload_has_only_events());
  if (to < Duration() || to > now()) {
    return Failure(LabError{ErrorCode::invalid_argument, "a simulation can only rewind to the past: from 0 to " +
                                                             Step::text_of(now()) + " ms; to go forward, use run"});
  }
  return replay(options_, to);
}

LabResult<std::unique_ptr<Lab>> Lab::replay(const LabOptions& options, Duration to,
                                            const std::function<void(const Lab&)>& opened) const {
  OTTLA_TRY(std::unique_ptr<Lab> lab, open(options));
  if (opened) opened(*lab);
  for (const RecordedStep& step : recorded_steps_) {
    if (!step.before_start && step.at >= to) break;
    if (!step.before_start) {
      lab->run_to(step.at);
      lab->world_.stop_at(to);
    }
    (void)lab->execute(step.line);  // one that failed fails again
  }
  if (world_.has_begun()) lab->run_to(to);
  lab->world_.stop_at(std::nullopt);
  return lab;
}

Roles Lab::roles(Step& step) {
  return {world_, histories_.empty() ? std::string() : histories_.front().partition().topic, groups_, step};
}

TopicPartition Lab::partition(Step& step) {
  const std::string topic = step.word("a topic");
  const auto index = static_cast<int32_t>(step.integer("partition", 0, 0, INT32_MAX));
  TopicPartition found{topic, PartitionIndex(index)};
  (void)world_.find(step, found);
  return found;
}

LabProducer* Lab::producer(Step& step) {
  return find_named(step, producers_, &LabProducer::name, "producer", step.word("a producer"), "");
}

LabMember* Lab::member(std::string_view name) {
  const auto found = std::ranges::find_if(members_, [&](const auto& member) { return member->name() == name; });
  return found == members_.end() ? nullptr : found->get();
}

bool Lab::names_producer(const Step& step) {
  return step.peek_word().starts_with("producer-") && member(step.peek_word()) == nullptr;
}

LabMember* Lab::optional_member(Step& step) {
  if (step.peek_word() == "owner") return member(roles(step).owner());
  return member(step.peek_word()) == nullptr ? nullptr : member(step.word("a member"));
}

LabMember* Lab::required_member(Step& step) {
  if (LabMember* found = optional_member(step)) return found;
  const std::string name = step.word("a consumer or a worker");
  step.reject("there is no consumer or worker " + name +
              (members_.empty() ? std::string() : suggest(name, member_names(), "available:")));
  return nullptr;
}

std::vector<std::string> Lab::member_names() const {
  std::vector<std::string> names{"owner"};
  for (const auto& member : members_) names.push_back(member->name());
  return names;
}

GroupHistory* Lab::group(Step& step, const std::string& name) {
  return find_named(step, groups_, &GroupHistory::group, "group", name, "; a consumer creates one");
}

TransactionHistory* Lab::transaction(Step& step, const std::string& id) {
  return find_named(step, transactions_, &TransactionHistory::id, "transactional id", id,
                    "; a worker with commit=transaction has one");
}

// --- Steps: commands that change the simulation

LabResult<> Lab::record_step(Step& step) {
  OTTLA_TRY_DONE(step.end());
  recorded_steps_.push_back({world_.now(), !world_.has_begun(), step.line(), step.resolved_line()});
  return {};
}

void Lab::sample_histories() {
  for (TopicHistory& history : histories_) history.sample_all();
  for (GroupHistory& group : groups_) group.sample();
}

void Lab::run_to(Duration time) {
  if (!world_.has_begun()) {
    world_.begin();
    sample_histories();
    for (LabProducer& producer : producers_) producer.begin();
    for (const auto& member : members_) member->begin();
  }
  world_.world().run(time - world_.now());
}

LabResult<std::string> Lab::run(Step& step) {
  const Duration time = step.ms_word();
  OTTLA_TRY_DONE(step.end());
  run_to(world_.now() + time);
  return std::string();
}

LabResult<std::string> Lab::create_topic(Step& step) {
  NewTopic topic{.name = step.word("a name")};
  topic.partition_count = static_cast<int32_t>(step.integer("partitions", 1, 1, 100));
  topic.replication_factor = static_cast<int16_t>(step.integer("replication_factor", -1, 1, INT16_MAX));
  read_replicas(step, world_.node_count(), topic);
  topic.settings = read_topic_settings(step);
  OTTLA_TRY_DONE(record_step(step));
  const auto outcome =
      std::make_shared<std::optional<TopicOutcome>>();  // the response may come after a rewind has stopped
  const std::string name = topic.name;
  const int32_t partition_count = topic.partition_count;
  admin().client().admin().create_topic(std::move(topic), Duration::from_s(60),
                                        [outcome](const TopicOutcome& result) { *outcome = result; });
  admin().wakeup();
  const bool is_ready = world_.wait([&] {
    if (!outcome->has_value()) return false;
    if ((*outcome)->error != ErrorCode::none) return true;
    const TopicImage* image = world_.image()->find_topic(name);
    return image != nullptr && std::ranges::all_of(image->partitions, [](const PartitionImage& partition) {
             return partition.leader != kNoBroker && partition.isr().size() == partition.replicas().size();
           });
  });
  if (outcome->has_value() && (*outcome)->error != ErrorCode::none) {
    return Failure(LabError{(*outcome)->error, (*outcome)->message});
  }
  for (int32_t i = 0; i < partition_count; ++i) {
    const TopicPartition partition{name, PartitionIndex(i)};
    if (std::ranges::find(histories_, partition, &TopicHistory::partition) == histories_.end())
      histories_.emplace_back(world_, partition).sample_all();
  }
  if (!is_ready) return Failure(LabError{ErrorCode::timed_out, "not all replicas of the topic are in sync"});
  return std::string();
}

LabResult<std::string> Lab::add_producer(Step& step) {
  LabProducer::Options options = LabProducer::read_options(step, world_);
  OTTLA_TRY_DONE(record_step(step));
  LabProducer& producer = producers_.emplace_back(world_, producers_.size() + 1, std::move(options));
  if (world_.has_begun()) producer.begin();
  return producer.name();
}

LabMember::Membership Lab::membership(Step& step, std::string default_group) {
  const TopicPartition first{step.word("a topic"), PartitionIndex(0)};
  (void)world_.find(step, first);
  return {.topic = first.topic, .group = std::move(default_group)};
}

std::string Lab::next_name(const std::string& group) {
  const auto is_in_group = [&](const auto& member) { return member->membership().group == group; };
  return group + "-" + std::to_string(std::ranges::count_if(members_, is_in_group) + 1);
}

SimClient& Lab::admin() {
  if (admin_ == nullptr) admin_ = &world_.world().add_client("admin");
  return *admin_;
}

void Lab::create_coordinator_topics() {
  for (const auto& [type, topic] :
       {std::pair(int8_t{0}, kOffsetsTopic), std::pair(int8_t{1}, kTransactionStateTopic)}) {
    const auto is_ready = std::make_shared<bool>(false);  // the response may come after a rewind has stopped
    const auto in_flight = std::make_shared<bool>(false);
    (void)world_.wait([&, type = type, topic = topic] {
      const TopicImage* image = world_.image()->find_topic(topic);
      const bool is_fully_replicated =
          image != nullptr && image->partitions[0].isr().size() == image->partitions[0].replicas().size();
      if (*is_ready && is_fully_replicated) return true;
      if (std::exchange(*in_flight, true)) return false;
      admin().call<wire::FindCoordinatorRequest, wire::FindCoordinatorResponse>(
          Duration::from_s(10),
          [type](wire::FindCoordinatorRequest& request, wire::Arena& arena) {
            request.coordinator_keys = arena.single<wire::String>("any");
            request.key_type = type;
          },
          [is_ready, in_flight](ErrorCode error, const wire::FindCoordinatorResponse& response) {
            *is_ready = error == ErrorCode::none && response.coordinators[0].error_code == 0;
            *in_flight = *is_ready;
          });
      return false;
    });
  }
}

std::string Lab::add_member(std::unique_ptr<LabMember> new_member) {
  LabMember& member = *members_.emplace_back(std::move(new_member));
  const std::string& group = member.membership().group;
  auto history = std::ranges::find(groups_, group, &GroupHistory::group);
  if (history == groups_.end()) history = groups_.emplace(groups_.end(), world_, members_, group);
  member.on_turn = [history] { history->sample(); };
  if (world_.has_begun()) member.begin();
  sample_histories();
  return member.name();
}

LabResult<std::string> Lab::add_consumer(Step& step) {
  LabMember::Membership config = membership(step, "consumers");
  const Duration each = step.ms("record_ms", Duration());
  config.configure(step, read_client_settings(step, world_, ClientKind::consumer));
  OTTLA_TRY_DONE(record_step(step));
  if (members_.empty()) create_coordinator_topics();
  std::string name = next_name(config.group);
  return add_member(std::make_unique<LabConsumer>(world_, std::move(name), std::move(config), each));
}

LabResult<std::string> Lab::add_worker(Step& step) {
  LabMember::Membership config = membership(step, "workers");
  LabWorker::Options options = LabWorker::read_options(step, world_, config);
  OTTLA_TRY_DONE(record_step(step));
  if (members_.empty()) create_coordinator_topics();
  std::string name = next_name(config.group);
  if (options.commit == LabWorker::Commit::transaction) transactions_.emplace_back(world_, name, options.target);
  return add_member(std::make_unique<LabWorker>(world_, std::move(name), std::move(config), std::move(options)));
}

// A paused worker can be replaced. Its former process resumes later, as a zombie.
LabResult<std::string> Lab::change(Step& step, LabMember& member, LabWorld::NodeState state) {
  using NodeState = LabWorld::NodeState;
  const bool runs = member.state() == LabMember::State::running;
  const bool is_paused = member.state() == LabMember::State::paused;
  const bool replaces = step.command() == "restart" && (!is_paused || member.can_be_replaced());
  const bool wakes = step.command() == "resume" && (is_paused || member.has_zombie());
  const bool fits = state == NodeState::running  ? (replaces && !runs) || wakes
                    : state == NodeState::killed ? runs || is_paused
                                                 : runs;
  const std::string before = state == NodeState::killed ? step.text("before", "") : "";
  if (state == NodeState::lost_power) {
    step.reject("expects a node; to end " + member.name() + ", use kill");
  } else if (member.state() == LabMember::State::not_started) {
    step.reject(member.name() + " starts with the first run");
  } else if (!before.empty() && !member.has_step(before)) {
    step.reject("before expects a step of a worker: read, write or commit");
  } else if (!fits) {
    step.reject(member.name() + (runs        ? " runs"
                                 : is_paused ? " is paused"
                                             : " is not running"),
                ErrorCode::invalid_state);
  }
  OTTLA_TRY_DONE(record_step(step));
  if (state == NodeState::running) {
    wakes ? member.resume() : member.begin();
  } else if (state == NodeState::paused) {
    member.pause();
  } else if (state == NodeState::stopping) {
    member.leave();
  } else {
    before.empty() ? member.kill() : member.kill_before(before);
  }
  sample_histories();
  return std::string();
}

LabResult<std::string> Lab::change(Step& step, LabWorld::NodeState state) {
  if (LabMember* target = optional_member(step)) return change(step, *target, state);
  if (names_producer(step)) step.reject("a producer can only take the steps send, stop and drop");
  const auto applies = [&](BrokerId node) {
    const bool is_paused = world_.state(node) == LabWorld::NodeState::paused;
    if (state == LabWorld::NodeState::running && is_paused != (step.command() == "resume")) return false;
    return world_.check_change(node, state).ok();
  };
  std::vector<std::string> clients = member_names();
  for (const LabProducer& producer : producers_) {
    if (state == LabWorld::NodeState::stopping) clients.push_back(producer.name());
  }
  const std::vector<BrokerId> nodes = roles(step).nodes(applies, clients);
  OTTLA_TRY_DONE(record_step(step));
  const auto changed = world_.change(nodes, state);
  sample_histories();
  OTTLA_TRY_DONE(changed);
  return std::string();
}

LabResult<std::string> Lab::stop(Step& step) {
  if (!names_producer(step)) return change(step, LabWorld::NodeState::stopping);
  LabProducer* which = producer(step);
  OTTLA_TRY_DONE(record_step(step));
  which->stop();
  return std::string();
}

LabResult<std::string> Lab::set_links(Step& step, const Roles::Links& links, bool is_cut) {
  OTTLA_TRY_DONE(record_step(step));
  for (const auto& [first, second] : links) {
    if (world_.is_cut(first, second) != is_cut) world_.cut(first, second, is_cut);
  }
  return std::string();
}

LabResult<std::string> Lab::heal(Step& step) {
  return set_links(step, step.words_left() > 1 ? roles(step).links() : roles(step).links_to_all(), false);
}

LabResult<std::string> Lab::slow(Step& step) {
  const std::vector<BrokerId> nodes = roles(step).nodes();
  const Duration delay = step.ms_word();
  OTTLA_TRY_DONE(record_step(step));
  for (const BrokerId node : nodes) world_.machine(node).set_slow(delay);
  return std::string();
}

LabResult<std::string> Lab::latency(Step& step) {
  const Roles::Links links = roles(step).links();
  const Duration added = step.ms_word();
  OTTLA_TRY_DONE(record_step(step));
  for (const auto& [first, second] : links) world_.world().links().set_latency(first, second, added);
  return std::string();
}

LabResult<std::string> Lab::set_disk(Step& step, bool is_full) {
  const std::vector<BrokerId> nodes = roles(step).nodes();
  OTTLA_TRY_DONE(record_step(step));
  for (const BrokerId node : nodes) world_.machine(node).set_disks_full(is_full);
  return std::string();
}

LabResult<std::string> Lab::refuse(Step& step) {
  const std::vector<BrokerId> nodes = roles(step).nodes();
  OTTLA_TRY_DONE(record_step(step));
  for (const BrokerId node : nodes) world_.refuse_produce(node);
  return std::string();
}

LabResult<std::string> Lab::send(Step& step) {
  LabProducer* which = producer(step);
  const std::string given = step.optional_word().value_or("1");
  const int64_t count = parse_integer<int64_t>(given).value_or(0);
  if (which != nullptr && (count < 1 || count > which->records_at_once_max()))
    step.reject("expects 1 to " + std::to_string(which->records_at_once_max()) + " records, not " + given);
  OTTLA_TRY_DONE(record_step(step));
  OTTLA_ASSERT(which != nullptr);
  which->send(count);
  return std::string();
}

LabResult<std::string> Lab::drop(Step& step) {
  LabProducer* which = producer(step);
  OTTLA_TRY_DONE(record_step(step));
  which->client().drop_connections();
  return std::string();
}

// --- Queries: commands that change nothing

namespace {

using Kind = Table::Kind;

}  // namespace

LabResult<std::string> Lab::explain(Step& step) {
  if (const std::string id = step.text("transaction", ""); !id.empty()) {
    TransactionHistory* which = transaction(step, id);
    OTTLA_TRY_DONE(step.end());
    return which->explain();
  }
  if (const std::string name = step.text("group", ""); !name.empty()) {
    const GroupHistory* which = group(step, name);
    OTTLA_TRY_DONE(step.end());
    return explain_group(*which);
  }
  const std::string subject = step.word("a topic or a client");
  for (const LabProducer& producer : producers_) {
    if (producer.name() != subject) continue;
    OTTLA_TRY_DONE(step.end());
    return explain_producer(world_, producer);
  }
  if (const LabMember* target = member(subject)) {
    OTTLA_TRY_DONE(step.end());
    return explain_member(world_, *target,
                          *std::ranges::find(groups_, target->membership().group, &GroupHistory::group));
  }
  const TopicPartition which{subject, PartitionIndex(static_cast<int32_t>(step.integer("partition", 0, 0, INT32_MAX)))};
  const PartitionImage* image = world_.find(step, which);
  OTTLA_TRY_DONE(step.end());
  return explain_partition(world_, which, *image);
}

LabResult<std::string> Lab::leader(Step& step) {
  const TopicPartition which = partition(step);
  OTTLA_TRY_DONE(step.end());
  const PartitionImage& image = *world_.find(step, which);
  if (image.leader != kNoBroker) return std::to_string(image.leader.value());
  return Failure(LabError{ErrorCode::leader_not_available, explain_partition(world_, which, image)});
}

LabResult<std::string> Lab::node(Step& step) {
  const BrokerId which = roles(step).node();
  OTTLA_TRY_DONE(step.end());
  return std::to_string(which.value());
}

LabResult<std::string> Lab::state(Step& step) {
  const BrokerId which = roles(step).node();
  OTTLA_TRY_DONE(step.end());
  switch (world_.state(which)) {
    case LabWorld::NodeState::running: return std::string("running");
    case LabWorld::NodeState::paused: return std::string("paused");
    case LabWorld::NodeState::killed: return std::string("killed");
    case LabWorld::NodeState::lost_power: return std::string("powered off");
    case LabWorld::NodeState::stopping: return std::string("stopping");
    case LabWorld::NodeState::stopped: return std::string("stopped");
  }
  OTTLA_UNREACHABLE("a state without a text");
}

LabResult<std::string> Lab::requests(Step& step) {
  const LabProducer* which = producer(step);
  OTTLA_TRY_DONE(step.end());
  return std::to_string(which->request_count());
}

LabResult<std::string> Lab::time(Step& step) {
  OTTLA_TRY_DONE(step.end());
  return Step::text_of(world_.now());
}

LabResult<std::string> Lab::script(Step& step) {
  OTTLA_TRY_DONE(step.end());
  return Script::of(*this).json();
}

// The rest of the line is JSON, and not words.
LabResult<std::string> Lab::record_script(Step& step) {
  const std::string json = step.line().substr(step.line().find(step.command()) + step.command().size());
  return simulate(json.find_first_not_of(' ') == json.npos ? Script::of(*this).json() : json);
}

LabResult<Table> Lab::clients(Step& step) {
  OTTLA_TRY_DONE(step.end());
  Table table({{"name", Kind::text}, {"kind", Kind::text}, {"topic", Kind::text}, {"group", Kind::text}});
  for (const LabProducer& producer : producers_)
    table.add(producer.name(), "producer", producer.options().topic, std::optional<std::string>());
  for (const auto& member : members_)
    table.add(member->name(), member->kind(), member->membership().topic, member->membership().group);
  return table;
}

LabResult<Table> Lab::list_partitions(Step& step) {
  const std::vector<TopicPartition> all = partitions(step);
  OTTLA_TRY_DONE(step.end());
  Table table({{"topic", Kind::text}, {"partition", Kind::integer}});
  for (const TopicPartition& partition : all) table.add(partition.topic, partition.partition);
  return table;
}

LabResult<std::string> Lab::last_error(Step& step) {
  const LabMember* which = required_member(step);
  OTTLA_TRY_DONE(step.end());
  OTTLA_ASSERT(which != nullptr);
  return which->last_error() == ErrorCode::none ? std::string() : std::string(error_name(which->last_error()));
}

LabResult<Table> Lab::handled(Step& step) {
  const LabMember* which = required_member(step);
  OTTLA_TRY_DONE(step.end());
  OTTLA_ASSERT(which != nullptr);
  return which->handled();
}

LabResult<std::string> Lab::member_name(Step& step) {
  const LabMember* which = required_member(step);
  OTTLA_TRY_DONE(step.end());
  OTTLA_ASSERT(which != nullptr);
  return which->name();
}

LabResult<Table> Lab::history(Step& step) {
  if (const std::string id = step.text("transaction", ""); !id.empty()) {
    const TransactionHistory* which = transaction(step, id);
    OTTLA_TRY_DONE(step.end());
    return which->table();
  }
  if (const std::string name = step.text("group", ""); !name.empty()) {
    const GroupHistory* which = group(step, name);
    OTTLA_TRY_DONE(step.end());
    return which->table();
  }
  const TopicPartition which = partition(step);
  const auto found = std::ranges::find(histories_, which, &TopicHistory::partition);
  if (found == histories_.end()) step.reject("only a topic that a step has created has a history");
  OTTLA_TRY_DONE(step.end());
  return found->table();
}

LabResult<Table> Lab::deliveries(Step& step) {
  const LabProducer* which = producer(step);
  OTTLA_TRY_DONE(step.end());
  return which->deliveries();
}

BrokerId Lab::serving_node(const TopicPartition& partition) {
  // A topic whose creation has not finished has a history, but no node has a log of it.
  const PartitionImage* found = world_.image()->find_partition(partition.topic, partition.partition);
  if (found == nullptr) return BrokerId(1);
  const PartitionImage& image = *found;
  if (image.leader != kNoBroker) return image.leader;
  std::vector<BrokerId> electable(image.isr().begin(), image.isr().end());
  electable.insert(electable.end(), image.elr().begin(), image.elr().end());
  BrokerId best = image.replicas().front();
  size_t most = 0;
  for (const BrokerId candidate : electable) {
    const size_t count = read_stored_log(world_, candidate, partition).size();
    if (count > most) best = candidate;
    most = std::max(most, count);
  }
  return best;
}

LabResult<Table> Lab::log(Step& step) {
  const TopicPartition which = partition(step);
  const auto id = static_cast<int32_t>(step.integer("node", 0, 1, static_cast<int64_t>(world_.node_count())));
  OTTLA_TRY_DONE(step.end());
  return table_of(read_stored_log(world_, id == 0 ? serving_node(which) : BrokerId(id), which));
}

std::vector<TopicPartition> Lab::partitions(Step& step) {
  std::vector<TopicPartition> found;
  const auto topic = step.optional_word();
  if (topic) (void)world_.find(step, {*topic, PartitionIndex(0)});
  for (const TopicHistory& history : histories_) {
    if (!topic || history.partition().topic == *topic) found.push_back(history.partition());
  }
  return found;
}

LabResult<Table> Lab::lost(Step& step) {
  const std::vector<TopicPartition> where = partitions(step);
  OTTLA_TRY_DONE(step.end());
  Table table({{"record", Kind::text},
               {"topic", Kind::text},
               {"partition", Kind::integer},
               {"offset", Kind::integer},
               {"acknowledged_ms", Kind::decimal}});
  for (const TopicPartition& partition : where) {
    const LeaderLog& log = std::ranges::find(histories_, partition, &TopicHistory::partition)->leader_log();
    for (const LabProducer& producer : producers_) {
      for (size_t i = 0; i < producer.records().size(); ++i) {
        const LabProducer::Record& record = producer.records()[i];
        if (record.partition != partition || !is_lost(world_, producer, i, log)) continue;
        table.add(producer.value(i), partition.topic, partition.partition,
                  record.offset >= Offset(0) ? std::optional(record.offset.value()) : std::nullopt,
                  ms_of(*record.completed));
      }
    }
  }
  return table;
}

LabResult<Table> Lab::summary(Step& step) {
  OTTLA_TRY_DONE(step.end());
  Table table({{"figure", Kind::text}, {"value", Kind::decimal}});
  for (const Figure& figure : summarize(*this)) table.add(figure.name, figure.value);
  return table;
}

LabResult<Table> Lab::duplicates(Step& step) {
  const std::vector<TopicPartition> where = partitions(step);
  OTTLA_TRY_DONE(step.end());
  Table table({{"record", Kind::text},
               {"topic", Kind::text},
               {"partition", Kind::integer},
               {"offset", Kind::integer},
               {"first_offset", Kind::integer}});
  for (const TopicPartition& partition : where) {
    std::map<std::string, Offset> first;
    for (const StoredRecord& record : read_stored_log(world_, serving_node(partition), partition)) {
      if (record.kind != StoredRecord::Kind::record || record.status == StoredRecord::Status::aborted) continue;
      const auto [before, is_new] = first.emplace(record.value, record.offset);
      if (!is_new) table.add(record.value, partition.topic, partition.partition, record.offset, before->second);
    }
  }
  return table;
}

LabResult<Table> Lab::steps(Step& step) {
  OTTLA_TRY_DONE(step.end());
  Table table({{"ms", Kind::decimal}, {"step", Kind::text}});
  for (const RecordedStep& recorded : recorded_steps_) table.add(ms_of(recorded.at), recorded.line);
  return table;
}

// --- Workloads of the simulator's tests, and the trace

LabResult<std::string> Lab::run_workload(Step& step) {
  WorkloadRun workload{.name = step.word("the name of a workload"), .replication_factor = 1};
  const size_t count = world_.node_count();
  workload.replication_factor = static_cast<int>(
      step.integer("replication_factor", default_replication_factor(count), 1, static_cast<int64_t>(count)));
  const RunFunction run_workload = find_workload(workload.name);
  if (run_workload == nullptr) {
    std::vector<std::string> names;
    for (const Workload& known : all_workloads()) names.emplace_back(known.name);
    step.reject("there is no workload " + workload.name + suggest(workload.name, names, "available:"));
  }
  if (!options_.settings.empty()) step.reject("a workload takes no settings, because they are derived from its seed");
  OTTLA_TRY_DONE(step.end());
  OTTLA_ASSERT(run_workload != nullptr);
  const RunOutcome outcome = run_workload(
      options_.seed, {.profile = {workload.name, count, workload.replication_factor}, .trace = options_.trace});
  workload_run_ = std::move(workload);
  if (outcome.violation.empty()) return "Every invariant held: " + outcome.text() + ".";
  return "An invariant was violated: " + outcome.violation + "\n" + outcome.diagnostics;
}

// Replays everything with the trace on, because a lab does not store its trace.
LabResult<Table> Lab::events(Step& step) {
  const bool all = step.boolean("all", false);
  OTTLA_TRY_DONE(step.end());
  Table table({{"ms", Table::Kind::decimal}, {"who", Table::Kind::text}, {"what", Table::Kind::text}});
  LabOptions options = options_;
  const Lab* replayed = nullptr;
  bool is_finished = false;
  options.trace = [&](const TraceLine& line) {
    if (is_finished || (!all && is_message(line))) return;
    const Duration at = workload_run_ ? line.at - Instant() : replayed == nullptr ? Duration() : replayed->now();
    table.add(ms_of(at), line.who, line.what);
  };
  if (workload_run_) {
    (void)find_workload(workload_run_->name)(
        options.seed, {.profile = {workload_run_->name, world_.node_count(), workload_run_->replication_factor},
                       .trace = options.trace});
    return table;
  }
  const auto result = replay(options, now(), [&](const Lab& opened) { replayed = &opened; });
  OTTLA_ASSERT(result.ok());
  for (const RecordedStep& taken : recorded_steps_) {  // replay() stops before the steps of this very moment
    if (!taken.before_start && taken.at == now()) (void)(*result)->execute(taken.line);
  }
  is_finished = true;  // the other lab traces its own destruction
  return table;
}

}  // namespace ottla::sim
