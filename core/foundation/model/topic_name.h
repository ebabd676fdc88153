// Rules for topic names. Partition directories have the topic's name, and metrics have it with '_' in place of '.'.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace ottla {

enum class TopicNameError : uint8_t { empty, too_long, only_dots, illegal_character };

// Checks a name. Legal names have 1 to 249 characters of a-z A-Z 0-9 . _ - and are neither "." nor "..".
std::optional<TopicNameError> validate_topic_name(std::string_view name);

// A message for a person, to be put after the name.
std::string_view topic_name_error_message(TopicNameError error);

constexpr bool is_topic_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

// Internal topics, in which the cluster keeps groups, offsets, transactions, schemas and the audit log. Clients see that
// they are internal. They cannot create them, and write to them only through coordinators.
inline constexpr std::string_view kMetadataTopic = "__cluster_metadata";  // only a log; no image has it as a topic
inline constexpr std::string_view kOffsetsTopic = "__consumer_offsets";
inline constexpr std::string_view kTransactionStateTopic = "__transaction_state";
inline constexpr std::string_view kShareGroupStateTopic = "__share_group_state";
inline constexpr std::string_view kSchemasTopic = "__schemas";
inline constexpr std::string_view kAuditTopic = "__audit_log";
inline constexpr size_t kAuditChangesPartition = 0;  // the other one has refusals, logins and denials
inline constexpr std::string_view kInternalTopics[] = {kOffsetsTopic, kTransactionStateTopic, kShareGroupStateTopic,
                                                       kSchemasTopic, kAuditTopic};
constexpr bool is_internal_topic(std::string_view name) {
  for (const std::string_view internal : kInternalTopics) {
    if (name == internal) return true;
  }
  return false;
}
// No client may create, write to or delete these, whatever its permissions.
constexpr bool is_protected_topic(std::string_view name) { return name == kSchemasTopic || name == kAuditTopic; }

}  // namespace ottla
