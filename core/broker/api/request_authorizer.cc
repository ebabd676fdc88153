#include "core/broker/api/request_authorizer.h"

#include "core/access/denial_log.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/security/security_module.h"
#include "core/broker/transactions/transaction_module.h"

namespace ottla {

TopicLookup RequestAuthorizer::find_topic(Permission permission, std::string_view name) const {
  if (!has_permission(permission, ResourceType::topic, name)) return {};
  return {.allowed = true, .image = services_->image->find_topic(name)};
}

TopicLookup RequestAuthorizer::find_topic(Permission permission, const TopicId& id) const {
  const TopicImage* topic = services_->image->find_topic(id);
  if (topic == nullptr && permission.on == Permission::On::resource) return {.allowed = true};
  if (!has_permission(permission, ResourceType::topic, topic == nullptr ? std::string_view() : topic->name)) return {};
  return {.allowed = true, .image = topic};
}

GroupCoordinators::Access RequestAuthorizer::find_group(Permission permission, std::string_view id) const {
  if (!has_permission(permission, ResourceType::group, id)) return {.error = ErrorCode::group_authorization_failed};
  return services_->groups->coordinators.find(id);
}

TransactionCoordinators::Access RequestAuthorizer::find_transaction(Permission permission, std::string_view id) const {
  if (!has_permission(permission, ResourceType::transactional_id, id))
    return {.error = ErrorCode::transactional_id_authorization_failed};
  return services_->transactions->coordinators->find(id);
}

bool RequestAuthorizer::has_permission(Permission permission, ResourceType type, std::string_view name) const {
  if (authorizer() == nullptr) return true;
  return permission.on == Permission::On::cluster ? cluster(permission.operation)
                                                  : authorize(permission.operation, type, name);
}

bool RequestAuthorizer::authorize(AclOperation operation, ResourceType type, std::string_view name) const {
  if (authorizer() == nullptr) return true;
  const Authorizer::Decision decision = authorizer()->authorize(client(), operation, type, name);
  if (!decision.allowed && !is_quiet_)
    services_->security->denials.log(*services_->sink, services_->now, client(), {operation, type, name, decision});
  if (!decision.allowed && !is_quiet_)
    services_->security->audit.add_denial(client(), context_->api().name, operation, type, name);
  return decision.allowed;
}

bool RequestAuthorizer::is_any_topic_write_authorized() const {
  return authorizer() == nullptr ||
         authorizer()->authorize_by_resource_type(client(), AclOperation::write, ResourceType::topic) ||
         cluster(AclOperation::idempotent_write);
}

bool RequestAuthorizer::is_allowed(AclOperation operation, ResourceType type, std::string_view name) const {
  return authorizer() == nullptr || authorizer()->authorize(client(), operation, type, name).allowed;
}

int32_t RequestAuthorizer::authorized_operations(ResourceType type, std::string_view name) const {
  if (authorizer() != nullptr) return authorizer()->authorized_operations(client(), type, name);
  int32_t all = 0;
  for (const AclOperation operation : operations_on(type)) all |= 1 << static_cast<int>(operation);
  return all;
}

}  // namespace ottla
