#include "core/sim/lab/lab.h"

#include <algorithm>

#include "core/model/settings.h"

namespace ottla::sim {

namespace {

constexpr size_t kNodesMax = 9;

template <class Answer>
LabResult<Answer> dispatch(Lab& lab, const auto& verbs, std::string_view line) {
  Step step(line);
  std::vector<std::string> names;
  for (const auto& verb : verbs) {
    if (verb.name == step.verb()) return (lab.*(verb.function))(step);
    names.emplace_back(verb.name);
  }
  return Failure(
      LabError{ErrorCode::invalid_argument, "there is no \"" + step.verb() + "\" here; there is " + listed(names)});
}

}  // namespace

std::span<const Lab::Verb<Lab::Act>> Lab::acts() {
  static constexpr Verb<Act> kActs[] = {
      {"topic", &Lab::create_topic},
      {"writer", &Lab::add_writer},
      {"reader", &Lab::add_reader},
      {"worker", &Lab::add_worker},
      {"run", &Lab::run},
      {"kill", &Lab::kill},
      {"power-cut", &Lab::cut_power},
      {"restart", &Lab::restart},
      {"pause", &Lab::pause},
      {"resume", &Lab::resume},
      {"cut", &Lab::cut},
      {"heal", &Lab::heal},
      {"stop", &Lab::stop},
      {"drop", &Lab::drop},
      {"explain", &Lab::explain},
      {"leader", &Lab::leader},
      {"state", &Lab::state},
      {"requests", &Lab::requests},
      {"now", &Lab::time},
      {"refusal", &Lab::refusal},
      {"life", &Lab::live},
  };
  return kActs;
}

std::span<const Lab::Verb<Lab::Tell>> Lab::tells() {
  static constexpr Verb<Tell> kTells[] = {
      {"history", &Lab::history}, {"deliveries", &Lab::deliveries}, {"log", &Lab::log},
      {"lost", &Lab::lost},       {"twice", &Lab::twice},           {"steps", &Lab::steps},
      {"clients", &Lab::clients}, {"handled", &Lab::handled},       {"events", &Lab::events},
  };
  return kTells;
}

LabResult<std::unique_ptr<Lab>> Lab::open(const LabOptions& options) {
  if (options.node_count < 1 || options.node_count > kNodesMax) {
    return Failure(LabError{ErrorCode::invalid_argument, "a simulation has 1 to " + std::to_string(kNodesMax) +
                                                             " nodes, not " + std::to_string(options.node_count)});
  }
  // A node warns of a setting without effect. Nobody would read that here, and an experiment with it would mislead.
  for (const auto& [name, value] : options.settings) {
    const Setting* setting = find_setting(SettingScope::node, name);
    const std::string warning = setting == nullptr ? "" : setting_warning(*setting, name);
    if (!warning.empty()) return Failure(LabError{ErrorCode::unsupported_setting, warning});
  }
  std::unique_ptr<Lab> lab(new Lab(options));
  OTTLA_TRY_DONE(lab->world_.start());
  for (size_t i = 0; i < options.node_count; ++i) {
    lab->world_.world().machine(i).on_turn = [&self = *lab, id = BrokerId(static_cast<int32_t>(i) + 1)] {
      for (TopicHistory& history : self.histories_) history.look(id);
      for (GroupHistory& group : self.groups_) group.look();
      for (TransactionHistory& transaction : self.transactions_) transaction.look();
    };
  }
  return lab;
}

LabResult<std::string> Lab::act(std::string_view line) { return dispatch<std::string>(*this, acts(), line); }
LabResult<Table> Lab::table(std::string_view line) { return dispatch<Table>(*this, tells(), line); }

LabResult<std::unique_ptr<Lab>> Lab::rewind(Duration to) const {
  if (to < Duration() || to > now()) {
    return Failure(LabError{ErrorCode::invalid_argument, "only time that has passed comes back: from 0 to " +
                                                             Step::text_of(now()) + " ms; to go on, run"});
  }
  return replay(options_, to);
}

LabResult<std::unique_ptr<Lab>> Lab::replay(const LabOptions& options, Duration to,
                                            const std::function<void(const Lab&)>& opened) const {
  OTTLA_TRY(std::unique_ptr<Lab> then, open(options));
  if (opened) opened(*then);
  for (const Taken& step : taken_) {
    if (!step.before_begin && step.at >= to) break;
    if (!step.before_begin) {
      then->run_to(step.at);
      then->world_.stop_at(to);
    }
    (void)then->act(step.line);  // one that failed fails again
  }
  if (world_.has_begun()) then->run_to(to);
  then->world_.stop_at(std::nullopt);
  return then;
}

BrokerId Lab::node(Step& step) {
  if (const std::string topic = step.text("leader", ""); !topic.empty()) {
    const PartitionImage* image = world_.find(step, {topic, PartitionIndex(0)});
    if (image != nullptr && image->leader != kNoBroker) return image->leader;
    step.refuse("topic " + topic + " has no leader at this moment", ErrorCode::leader_not_available);
    return BrokerId(1);
  }
  const std::string word = step.word("the number of a node");
  const size_t count = world_.node_count();
  for (size_t i = 1; i <= count; ++i) {
    if (word == std::to_string(i)) return BrokerId(static_cast<int32_t>(i));
  }
  step.refuse("there is no node " + word + "; " +
              (count == 1 ? std::string("the only one is node 1") : "the nodes are 1 to " + std::to_string(count)));
  return BrokerId(1);
}

TopicPartition Lab::partition(Step& step) {
  const std::string topic = step.word("a topic");
  const auto index = static_cast<int32_t>(step.whole("partition", 0, 0, INT32_MAX));
  TopicPartition found{topic, PartitionIndex(index)};
  (void)world_.find(step, found);
  return found;
}

LabWriter* Lab::writer(Step& step) {
  const std::string word = step.word("a writer");
  std::vector<std::string> names;
  for (LabWriter& writer : writers_) {
    if (writer.name() == word) return &writer;
    names.push_back(writer.name());
  }
  step.refuse("there is no writer " + word + (names.empty() ? "" : "; there is " + listed(names)));
  return nullptr;
}

LabMember* Lab::member(std::string_view name) {
  const auto found = std::ranges::find_if(members_, [&](const auto& one) { return one->name() == name; });
  return found == members_.end() ? nullptr : found->get();
}

GroupHistory* Lab::group(Step& step, const std::string& name) {
  std::vector<std::string> names;
  for (GroupHistory& group : groups_) {
    if (group.group() == name) return &group;
    names.push_back(group.group());
  }
  step.refuse("there is no group " + name +
              (names.empty() ? std::string("; a reader makes one") : "; there is " + listed(names)));
  return nullptr;
}

TransactionHistory* Lab::transaction(Step& step, const std::string& id) {
  std::vector<std::string> names;
  for (TransactionHistory& transaction : transactions_) {
    if (transaction.id() == id) return &transaction;
    names.push_back(transaction.id());
  }
  step.refuse("there is no transactional id " + id +
              (names.empty() ? std::string("; a worker with exactly_once has one") : "; there is " + listed(names)));
  return nullptr;
}

}  // namespace ottla::sim
