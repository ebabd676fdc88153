#include "core/coordinators/registry/subject.h"

#include <algorithm>

#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::registry {

SubjectParts split_subject(std::string_view subject) {
  while (subject.starts_with(":.")) {
    const size_t end = std::min(subject.find(':', 1), subject.size());
    const std::string_view context = subject.substr(1, end - 1);
    subject.remove_prefix(std::min(end + 1, subject.size()));
    if (context != ".") return {context, subject};
  }
  return {{}, subject};
}

std::string qualify(std::string_view subject, std::string_view context) {
  const SubjectParts parts = subject.starts_with(":.") ? split_subject(subject) : SubjectParts{context, subject};
  // The second is Confluent's name for the whole registry.
  if (parts.context.empty() || (parts.context == ".__GLOBAL" && parts.name.empty())) return std::string(parts.name);
  return std::string(":").append(parts.context).append(":").append(parts.name);
}

std::optional<std::string> check_scope_name(std::string_view scope) {
  const SubjectParts parts = split_subject(scope);
  if (scope.size() > limits::kSubjectSizeMax) {
    return "expects at most " + std::to_string(limits::kSubjectSizeMax) + " bytes";
  }
  if (!std::ranges::all_of(parts.context, is_topic_name_character)) {
    return "expects only letters, digits, '.', '_' and '-' in the context";
  }
  if (std::ranges::any_of(parts.name, [](char c) { return static_cast<uint8_t>(c) < 0x20 || c == 0x7f; })) {
    return "expects no control characters";
  }
  const bool is_reserved = parts.name == "__GLOBAL" || parts.name == "__EMPTY" || parts.name.starts_with(":*:") ||
                           parts.context == ".__GLOBAL";
  if (is_reserved) return "the name is reserved";
  return std::nullopt;
}

std::string_view topic_of_subject(std::string_view subject) {
  for (const std::string_view suffix : {"-key", "-value"}) {
    if (subject.size() > suffix.size() && subject.ends_with(suffix)) {
      return subject.substr(0, subject.size() - suffix.size());
    }
  }
  return subject;
}

}  // namespace ottla::registry
