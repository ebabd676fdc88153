#include "core/broker/auth/request_authorizer.h"

#include "core/access/denial_log.h"

namespace ottla {

FoundTopic Rights::find_topic(Right right, std::string_view name) const {
  if (!has(right, ResourceType::topic, name)) return {};
  return {.allowed = true, .image = services_->image->find_topic(name)};
}

FoundTopic Rights::find_topic(Right right, const TopicId& id) const {
  const TopicImage* topic = services_->image->find_topic(id);
  if (topic == nullptr && right.on == Right::On::itself) return {.allowed = true};
  if (!has(right, ResourceType::topic, topic == nullptr ? std::string_view() : topic->name)) return {};
  return {.allowed = true, .image = topic};
}

GroupCoordinators::Access Rights::find_group(Right right, std::string_view id) const {
  if (!has(right, ResourceType::group, id)) return {.error = ErrorCode::group_authorization_failed};
  return services_->groups->find(id);
}

TransactionCoordinators::Access Rights::find_transaction(Right right, std::string_view id) const {
  if (!has(right, ResourceType::transactional_id, id))
    return {.error = ErrorCode::transactional_id_authorization_failed};
  return services_->transactions->find(id);
}

bool Rights::has(Right right, ResourceType type, std::string_view name) const {
  if (rules() == nullptr) return true;
  return right.on == Right::On::cluster ? cluster(right.operation) : may(right.operation, type, name);
}

bool Rights::may(AclOperation operation, ResourceType type, std::string_view name) const {
  if (rules() == nullptr) return true;
  const Authorizer::Verdict verdict = rules()->judge(asker(), operation, type, name);
  if (!verdict.allowed && !is_quiet_)
    services_->refusals->tell(*services_->sink, services_->now, asker(), {operation, type, name, verdict});
  return verdict.allowed;
}

bool Rights::writes_somewhere() const {
  return rules() == nullptr || rules()->authorize_by_resource_type(asker(), AclOperation::write, ResourceType::topic) ||
         cluster(AclOperation::idempotent_write);
}

bool Rights::can(AclOperation operation, ResourceType type, std::string_view name) const {
  return rules() == nullptr || rules()->judge(asker(), operation, type, name).allowed;
}

int32_t Rights::operations(ResourceType type, std::string_view name) const {
  if (rules() != nullptr) return rules()->authorized_operations(asker(), type, name);
  int32_t all = 0;
  for (const AclOperation operation : operations_on(type)) all |= 1 << static_cast<int>(operation);
  return all;
}

}  // namespace ottla
