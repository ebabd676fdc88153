#include "cluster/server/node/local/local_nodes.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "cluster/server/node/config/divide_settings.h"
#include "cluster/server/node/node_sink.h"
#include "cluster/server/node/registry_port.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/limits/descriptors.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

Result<void, StartError> check_node_directory(Disk& disk, size_t node_count) {
  const auto entries = disk.list("");
  if (!entries.ok()) return Failure(StartError{describe(entries.error(), disk.name()), code_of(entries.error())});
  for (const DirectoryEntry& entry : *entries) {
    if (entry.name == "meta.properties") {
      return Failure(StartError{std::string(disk.name()) +
                                    ": holds the data of a single node, which several nodes cannot share; set log.dirs "
                                    "to another directory, or move the data into its subfolder " +
                                    node_directory_name(1),
                                ErrorCode::bad_setting});
    }
    if (const size_t number = node_number(entry.name); number > node_count) {
      return Failure(StartError{std::string(disk.name()) + ": holds the data of at least " + std::to_string(number) +
                                    " nodes; open it with that many, not " + std::to_string(node_count),
                                ErrorCode::bad_setting});
    }
  }
  return {};
}

}  // namespace

Result<void, StartError> check_node_directories(const SettingValues& all, const OpenDisk& open, size_t node_count) {
  OTTLA_TRY(const auto disks, open_disks(all, open));
  for (const auto& disk : disks) OTTLA_TRY_DONE(check_node_directory(*disk, node_count));
  return {};
}

Result<void, StartError> check_descriptor_limit(size_t node_count, size_t for_each) {
  const size_t needed = node_count * for_each;
  const size_t limit = os::descriptor_limit();
  if (limit >= needed) return {};
  return Failure(StartError{std::to_string(node_count) + " nodes need at least " + std::to_string(needed) +
                                " file descriptors, but the process is limited to " + std::to_string(limit) +
                                "; raise the limit (ulimit -n)",
                            ErrorCode::out_of_resources});
}

// What a node needs, in the order of its use: each may use those above it, and is destroyed before them.
struct LocalNodes::Member {
  NodeOptions options;
  // Null for a single node. It keeps the settings of its options when others join.
  std::unique_ptr<SettingValues> settings;
  std::unique_ptr<LogSink> sink;
  std::unique_ptr<LocalLinks> links;
  std::unique_ptr<Node> node;  // null while it does not run
  bool has_stopped_cleanly = false;

  void end() {
    node.reset();
    links.reset();
  }
};

LocalNodes::LocalNodes(Loop& loop, const NodeOptions& options)
    : loop_(loop), options_(options), settings_(*options.settings) {}

// All nodes stop at once, without notifying each other.
LocalNodes::~LocalNodes() {
  for (const auto& member : members_) member->end();
}

Result<std::unique_ptr<LocalNodes>, StartError> LocalNodes::start(Loop& loop, const NodeOptions& options, size_t count,
                                                                  std::vector<Observer*> observers) {
  std::unique_ptr<LocalNodes> nodes(new LocalNodes(loop, options));
  if (!options.registry_elsewhere.has_value()) nodes->registry_ = std::make_unique<RegistryPort>(loop, options);
  if (count == 1) {
    nodes->members_.push_back(std::make_unique<Member>());
    nodes->members_.back()->options = options;
    if (options.set_own_settings) options.set_own_settings(1, *options.settings);
  } else {
    OTTLA_TRY_DONE(nodes->add_members(count));
    for (size_t number = 1; number <= limits::process_voter_count(count); ++number)
      nodes->cluster_.voters.emplace_back(static_cast<int32_t>(number));
    OTTLA_TRY_DONE(nodes->find_cluster_id(*options.entropy));
  }
  nodes->options_.admin.reset();  // or a node that is added would bring the first password back
  nodes->observers_ = std::move(observers);
  for (size_t number = 1; number <= count; ++number) {
    for (Observer* observer : nodes->observers_) observer->configure(number, nodes->members_[number - 1]->options);
    OTTLA_TRY_DONE(nodes->start(number));
  }
  return nodes;
}

// Adds members until there are `count`.
Result<void, StartError> LocalNodes::add_members(size_t count) {
  auto divided = divide_settings(settings_, count);
  if (!divided.ok()) return Failure(StartError{divided.error().text, divided.error().code});
  OTTLA_TRY_DONE(check_descriptor_limit(count, limits::kProcessNodeDescriptorsMin));
  OTTLA_TRY_DONE(check_node_directories(settings_, options_.open_disk, count));
  for (size_t number = members_.size() + 1; number <= count; ++number) {
    Member& member = *members_.emplace_back(std::make_unique<Member>());
    member.settings = std::make_unique<SettingValues>(std::move((*divided)[number - 1]));
    if (options_.set_own_settings) options_.set_own_settings(number, *member.settings);
    member.options = options_;
    member.options.settings = member.settings.get();
    if (number > 1) member.options.renew_certificate = nullptr;  // all have the same one
  }
  return {};
}

Result<void, StartError> LocalNodes::add() {
  if (count() == limits::kProcessNodesMax) {
    return Failure(StartError{"a cluster in one process has at most " + std::to_string(count()) + " nodes",
                              ErrorCode::invalid_state});
  }
  if (count() == 1) {
    const std::string own(options_.settings->get(settings::kLogDirs).next().value_or(""));
    if (!options_.ephemeral) {
      return Failure(StartError{own +
                                    ": holds the data of a single node, but several nodes need a folder each. Close "
                                    "the cluster, move everything except ottla.secure into a new folder " +
                                    node_directory_name(1) + " there, and open it with 2 nodes",
                                ErrorCode::invalid_state});
    }
    // In a temporary directory, even a single node has its folder.
    const std::string all = std::filesystem::path(own).parent_path().string();
    OTTLA_ASSERT(settings_.set(settings::kLogDirs.name, all, ConfigSource::static_broker).ok(), all);
    cluster_ = {node(1)->broker().cluster_id(), {BrokerId(1)}, node(1)->broker().founding()};
  }
  cluster_.voters = voters();  // which the new node asks for the controller
  OTTLA_TRY_DONE(add_members(count() + 1));
  for (Observer* observer : observers_) observer->configure(count(), members_.back()->options);
  auto started = start(count());
  if (!started.ok()) members_.pop_back();
  return started;
}

// Prepares a start of one of several nodes.
void LocalNodes::share_process(size_t number) {
  Member& member = *members_[number - 1];
  const BrokerId id(static_cast<int32_t>(number));
  if (member.sink == nullptr) member.sink = std::make_unique<NodeSink>(*options_.sink, node_directory_name(number), id);
  member.links = std::make_unique<LocalLinks>(network_, *member.sink);
  member.options.sink = member.sink.get();
  member.options.links = member.links.get();
  member.options.cluster = &cluster_;
  member.options.nodes_in_process = count();
}

// One of the nodes may have lost its directories, or be new.
Result<void, StartError> LocalNodes::find_cluster_id(Entropy& entropy) {
  for (const auto& member : members_) {
    OTTLA_TRY(const auto disks, open_disks(*member->settings, member->options.open_disk));
    OTTLA_TRY(const std::optional<DirectoryOwner> found, Broker::find_meta_properties(disk_pointers(disks)));
    if (!found.has_value()) continue;
    cluster_.id = found->cluster_id;
    cluster_.founding = found->founding;
    return {};
  }
  const auto wanted = members_.front()->settings->find(settings::kClusterId);
  cluster_.id = wanted.has_value() ? std::string(*wanted) : Uuid::random(entropy).text();
  cluster_.founding = Uuid::random(entropy);
  return {};
}

Result<void, StartError> LocalNodes::start(size_t number) {
  Member& member = *members_.at(number - 1);
  OTTLA_ASSERT(member.node == nullptr, number);
  if (members_.size() > 1) share_process(number);
  member.options.registry = registry_.get();
  OTTLA_TRY(member.node, Node::start(loop_, member.options));
  member.options.admin.reset();  // or a restart would bring the first password back
  for (Observer* observer : observers_) observer->on_started(number, *member.node);
  return {};
}

Result<std::string, StartError> LocalNodes::open_registry() {
  OTTLA_TRY_DONE(registry_->open());
  return registry_->url();
}

Node* LocalNodes::node(size_t number) const { return members_.at(number - 1)->node.get(); }

void LocalNodes::kill(size_t number) {
  Member& member = *members_.at(number - 1);
  if (member.node == nullptr) return;
  cluster_.voters = voters();  // no other node may be left to ask
  member.has_stopped_cleanly = member.node->stopped();
  if (!member.has_stopped_cleanly) {
    for (Observer* observer : observers_) observer->on_kill(number, *member.node);
  }
  // When it starts again, clients expect it at the same ports.
  std::string listeners;
  for (const std::string& listener : member.node->listeners()) listeners += (listeners.empty() ? "" : ",") + listener;
  member.end();
  const auto set = member.options.settings->set(settings::kListeners.name, listeners, ConfigSource::static_broker);
  OTTLA_ASSERT(set.ok(), listeners);
}

bool LocalNodes::has_stopped_cleanly(size_t number) const { return members_.at(number - 1)->has_stopped_cleanly; }

std::vector<Node*> LocalNodes::nodes() const {
  std::vector<Node*> nodes;
  for (const auto& member : members_) {
    if (member->node != nullptr) nodes.push_back(member->node.get());
  }
  return nodes;
}

bool LocalNodes::is_active(size_t number) const { return node(number) != nullptr && !node(number)->paused(); }

bool LocalNodes::ready() const {
  std::vector<size_t> active;
  for (size_t number = 1; number <= count(); ++number) {
    if (!is_active(number)) continue;
    if (!node(number)->ready()) return false;
    active.push_back(number);
  }
  for (const size_t number : active) {
    const MetadataImage& image = *node(number)->broker().image();
    for (const size_t other : active) {
      if (other == number) continue;
      const BrokerImage* known = image.find_broker(BrokerId(static_cast<int32_t>(other)));
      if (known == nullptr || known->fenced || known->incarnation != node(other)->broker().incarnation()) return false;
    }
  }
  return true;
}

// A node that is not ready may still be reading older voters from its log.
std::vector<BrokerId> LocalNodes::voters() const {
  const Broker* newest = nullptr;
  for (const Node* node : nodes()) {
    const Broker& broker = node->broker();
    if (broker.ready() && (newest == nullptr || broker.image()->end() > newest->image()->end())) newest = &broker;
  }
  return newest == nullptr ? cluster_.voters : newest->voters();
}

bool LocalNodes::has_majority() const {
  if (count() == 1) return is_active(1);  // it may have any id
  const std::vector<BrokerId> all = voters();
  size_t active_count = 0;
  for (const BrokerId id : all) {
    const auto number = static_cast<size_t>(id.value());
    active_count += number <= count() && is_active(number) ? 1 : 0;
  }
  return active_count * 2 > all.size();
}

std::optional<StartError> LocalNodes::failed() const {
  for (size_t i = 0; i < members_.size(); ++i) {
    if (members_[i]->node == nullptr || !members_[i]->node->failed().has_value()) continue;
    StartError failure = *members_[i]->node->failed();
    if (members_.size() > 1) failure.text = "node " + std::to_string(i + 1) + ": " + failure.text;
    return failure;
  }
  return std::nullopt;
}

void LocalNodes::stop(Duration drain) {
  const auto what = members_.size() == 1 ? Broker::Stop::one_node : Broker::Stop::whole_cluster;
  for (Node* node : nodes()) {
    node->resume();
    node->stop(drain, what);
  }
}

// Those that have stopped stay until the last one has, so that it need not elect a controller.
bool LocalNodes::stopped() const {
  const std::vector<Node*> all = nodes();
  return std::all_of(all.begin(), all.end(), [](const Node* node) { return node->stopped(); });
}

}  // namespace ottla
