#include "cluster/server/faults/control.h"

#include "cluster/server/faults/context.h"
#include "cluster/server/node/node_console.h"
#include "cluster/server/node/security/security_setup.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/properties.h"

namespace ottla::faults {

Control::Control(Loop& loop, std::function<void(const Node&)> on_added)
    : loop_(loop), on_added_(std::move(on_added)), calls_(loop) {
  for (const Subject& subject : all_subjects()) {
    if (subject.make_state != nullptr) states_.push_back(subject.make_state());
  }
}

Result<std::unique_ptr<LocalNodes>, StartError> Control::start_nodes(const NodeOptions& options, size_t count) {
  std::vector<LocalNodes::Observer*> observers;
  for (const auto& state : states_) observers.push_back(state.get());
  OTTLA_TRY(auto nodes, LocalNodes::start(loop_, options, count, std::move(observers)));
  nodes_ = nodes.get();
  node_count_ = count;
  if (count == 1) first_id_ = BrokerId(static_cast<int32_t>(options.settings->get(settings::kNodeId)));
  access_ = console_options_for(nodes->nodes(), *options.settings);
  directory_ = first_directory(*options.settings);
  return nodes;
}

size_t Control::add_node() {
  if (const auto added = nodes_->add(); !added.ok()) throw Error(added.error().code, added.error().text);
  const Node& node = *nodes_->node(++node_count_);
  if (on_added_) on_added_(node);
  const Endpoint& endpoint = node.first_client_listener()->endpoint;
  const std::lock_guard lock(mutex_);
  added_nodes_.push_back({endpoint.advertised_host, endpoint.advertised_port});
  return node_count_;
}

std::vector<ClientEndpoint> Control::added_nodes() const {
  const std::lock_guard lock(mutex_);
  return added_nodes_;
}

void Control::close() {
  if (calls_.is_closed()) return;
  calls_.close();
  for (const auto& state : states_) state->close();
}

std::string Control::run(std::string_view operation, const JsonValue& arguments, Duration timeout) {
  return Context(*this, timeout, calls_.is_closed()).run(operation, arguments);
}

bool Control::changes(std::string_view operation) const { return find_operation(operation).changes; }

bool Control::is_admin(const std::string& user, const std::string& password) const {
  try {
    const auto known = admin_settings().client().network.connection.credentials;
    return known && known->user == user && constant_time_equal(BytesView::of(known->password), BytesView::of(password));
  } catch (const Error&) {
    return false;
  }
}

ClientSettings Control::admin_settings() const {
  const Error no_access(ErrorCode::invalid_state,
                        "this fault needs an admin client, but the cluster has no credentials for its first listener; "
                        "expects a listener without authentication, or a secure cluster with its admin.properties");
  if (!access_) throw Error(no_access);
  ClientSettings client = *access_->cluster;
  OTTLA_ASSERT(client.set("client.id", kAdminClientId).ok());
  if (access_->mechanisms.empty()) return client;
  const auto text = SecretsDirectory(directory_).read(secure_file::kAdminConfig);
  if (!text.ok()) throw Error(no_access);
  const auto properties = parse_properties(*text);
  if (!properties.ok()) throw Error(no_access);
  for (const Property& property : *properties) {
    if (property.name.starts_with("sasl.") && !client.set(property.name, property.value).ok()) throw Error(no_access);
  }
  if (!client.check().ok()) throw Error(no_access);
  return client;
}

console::Session& Control::admin_session() {
  const std::lock_guard lock(mutex_);
  if (!session_) session_.emplace(admin_settings(), "");
  session_->set_added_nodes(added_nodes_);
  return *session_;
}

std::unique_ptr<DevFaults> make_control(Loop& loop) { return std::make_unique<Control>(loop); }

}  // namespace ottla::faults
