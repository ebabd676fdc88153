// What the client of a request may do. This is a handler's only way to a topic, a group or a transaction that the
// client names, and each look-up asks for a right. `make walls` finds any other look-up in a handler. A group's
// coordinator asks about its topics through GroupReply. Changes of the metadata are judged by the controller
// (core/controller/operation.cc).
//
//   const FoundTopic topic = Rights(services, *request).find_topic(AclOperation::read, asked.name.view());
//   if (!topic.allowed) return refuse(..., ErrorCode::topic_authorization_failed);
//
// Without an authorizer (authorizer.class.name) everybody may do everything.
#pragma once

#include <string_view>

#include "core/access/authorizer.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/coordinators/group_coordinators.h"
#include "core/broker/coordinators/transaction_coordinators.h"
#include "core/broker/services.h"

namespace ottla {

// The right that a look-up needs: an operation on the resource itself, or one on the cluster.
struct Permission {
  enum class On : uint8_t { resource, cluster };

  constexpr Permission(AclOperation needed, On where = On::resource)
      : operation(needed), on(where) {}  // NOLINT(*-explicit-*)
  static constexpr Permission on_cluster(AclOperation operation) { return {operation, On::cluster}; }

  AclOperation operation;
  On on;
};

struct FoundTopic {
  bool allowed = false;
  const TopicImage* image = nullptr;  // null if the topic does not exist, or if the client lacks the right
};

class RequestAuthorizer {
 public:
  RequestAuthorizer(const Services& services, const RequestContext& context)
      : services_(&services), context_(&context) {}

  // --- Look-ups
  // A topic that does not exist is judged by its name. An id that nobody knows has no name, so there is nothing to
  // hide.
  [[nodiscard]] FoundTopic find_topic(Permission permission, std::string_view name) const;
  [[nodiscard]] FoundTopic find_topic(Permission permission, const TopicId& id) const;
  // Visits the topics on which the client has the right, as MetadataImage::for_each_topic() does.
  template <class Visit>
  void for_each_topic(Permission permission, Visit&& visit, std::string_view from = {}) const {
    const RequestAuthorizer unlogged = quiet();
    services_->image->for_each_topic(
        [&](const TopicImage& topic) {
          return !unlogged.has_permission(permission, ResourceType::topic, topic.name) || visit(topic);
        },
        from);
  }
  // Without the right, the error is the one that the client is told.
  [[nodiscard]] GroupCoordinators::Access find_group(Permission permission, std::string_view id) const;
  [[nodiscard]] TransactionCoordinators::Access find_transaction(Permission permission, std::string_view id) const;
  // The same client, but refusals are not logged. Use it where another look-up of the request logs them.
  [[nodiscard]] RequestAuthorizer quiet() const {
    RequestAuthorizer copy = *this;
    copy.is_quiet_ = true;
    return copy;
  }

  // --- Questions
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
  // A producer without transactions may begin if there may be a topic for it.
  [[nodiscard]] bool can_write_any_topic() const;

  // The same without a line in the log: lists leave out what the client may not see.
  [[nodiscard]] bool is_allowed(AclOperation operation, ResourceType type, std::string_view name) const;
  [[nodiscard]] bool can_describe(ResourceType type, std::string_view name) const {
    return is_allowed(AclOperation::describe, type, name);
  }
  [[nodiscard]] bool can_describe_cluster() const { return can_describe(ResourceType::cluster, kClusterResourceName); }
  // A bit for each operation that it may do.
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
