// Authorizes the client of a request. A handler must look up every topic, group or transaction that the client names
// through this class, and each lookup requires a permission. `.ci/layers.py` rejects any other lookup in a handler. A
// group coordinator authorizes its topics through GroupReply. The controller authorizes metadata changes
// (core/replication/controller/operation.cc).
//
//   const TopicLookup topic = RequestAuthorizer(services, *context).find_topic(AclOperation::read, name);
//   if (!topic.allowed) return refuse(..., ErrorCode::topic_authorization_failed);
//
// Without an authorizer (authorizer.class.name) every operation is allowed.
#pragma once

#include <string_view>

#include "core/access/authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/groups/group_coordinators.h"
#include "core/broker/transactions/transaction_coordinators.h"

namespace ottla {

// The permission that a lookup needs, which is an operation either on the resource itself or on the cluster.
struct Permission {
  enum class On : uint8_t { resource, cluster };

  // NOLINTNEXTLINE(google-explicit-constructor): an operation stands for the permission on the resource itself
  constexpr Permission(AclOperation needed, On where = On::resource) : operation(needed), on(where) {}
  static constexpr Permission on_cluster(AclOperation operation) { return {operation, On::cluster}; }

  AclOperation operation;
  On on;
};

struct TopicLookup {
  bool allowed = false;
  // The image is null if the topic does not exist or the client is not authorized.
  const TopicImage* image = nullptr;
};

class RequestAuthorizer {
 public:
  RequestAuthorizer(const Services& services, const RequestContext& context)
      : services_(&services), context_(&context) {}

  // --- Lookups
  // A topic that does not exist is still authorized by its name. An unknown topic id has no name, so there is nothing
  // to hide.
  [[nodiscard]] TopicLookup find_topic(Permission permission, std::string_view name) const;
  [[nodiscard]] TopicLookup find_topic(Permission permission, const TopicId& id) const;
  // Visits the topics on which the client has the permission, as MetadataImage::for_each_topic() does.
  template <class Visit>
  void for_each_topic(Permission permission, Visit&& visit, std::string_view from = {}) const {
    const RequestAuthorizer unlogged = quiet();
    services_->image->for_each_topic(
        [&](const TopicImage& topic) {
          return !unlogged.has_permission(permission, ResourceType::topic, topic.name) || visit(topic);
        },
        from);
  }
  // If the client lacks the permission, these two return GROUP_AUTHORIZATION_FAILED or
  // TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
  [[nodiscard]] GroupCoordinators::Access find_group(Permission permission, std::string_view id) const;
  [[nodiscard]] TransactionCoordinators::Access find_transaction(Permission permission, std::string_view id) const;
  // Returns an authorizer for the same client that does not log denials. Use it where another lookup in the request
  // logs them.
  [[nodiscard]] RequestAuthorizer quiet() const {
    RequestAuthorizer copy = *this;
    copy.is_quiet_ = true;
    return copy;
  }

  // --- Checks
  [[nodiscard]] bool topic(AclOperation operation, std::string_view name) const {
    return authorize(operation, ResourceType::topic, name);
  }
  [[nodiscard]] bool group(AclOperation operation, std::string_view id) const {
    return authorize(operation, ResourceType::group, id);
  }
  [[nodiscard]] bool transactional_id(AclOperation operation, std::string_view id) const {
    return authorize(operation, ResourceType::transactional_id, id);
  }
  [[nodiscard]] bool cluster(AclOperation operation) const {
    return authorize(operation, ResourceType::cluster, kClusterResourceName);
  }
  // An idempotent producer gets an id if it has WRITE on some topic, or IDEMPOTENT_WRITE on the cluster.
  [[nodiscard]] bool is_any_topic_write_authorized() const;

  // Checks a permission without logging a denial. Listings use this to leave out what the client may not see.
  [[nodiscard]] bool is_allowed(AclOperation operation, ResourceType type, std::string_view name) const;
  [[nodiscard]] bool is_describe_authorized(ResourceType type, std::string_view name) const {
    return is_allowed(AclOperation::describe, type, name);
  }
  [[nodiscard]] bool is_cluster_describe_authorized() const {
    return is_describe_authorized(ResourceType::cluster, kClusterResourceName);
  }
  // Returns a mask with one bit for each operation that the client may perform on the resource.
  [[nodiscard]] int32_t authorized_operations(ResourceType type, std::string_view name) const;

 private:
  [[nodiscard]] bool has_permission(Permission permission, ResourceType type, std::string_view name) const;
  [[nodiscard]] bool authorize(AclOperation operation, ResourceType type, std::string_view name) const;
  [[nodiscard]] const Authorizer* authorizer() const { return services_->authorizer.get(); }
  [[nodiscard]] Authorizer::Client client() const { return {context_->principal(), context_->client_host()}; }

  const Services* services_;
  const RequestContext* context_;
  bool is_quiet_ = false;
};

}  // namespace ottla
