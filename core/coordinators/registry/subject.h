// The names of subjects. A subject outside the default context is qualified: ":.test:orders-value". A context's name is
// "" for the default context, and otherwise begins with a dot.
//
// A scope is what a config or a mode is set for: a subject, a context (":.test:"), or the whole registry ("").
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ottla::registry {

struct SubjectParts {
  std::string_view context;
  std::string_view name;
};
SubjectParts split_subject(std::string_view subject);
inline std::string_view context_of(std::string_view subject) { return split_subject(subject).context; }

// Returns the canonical spelling of a subject, which the registry's state uses. A subject that names no context is
// placed in `context`.
std::string qualify(std::string_view subject, std::string_view context);

// Returns why the name of a qualified scope is illegal, or nothing if it is legal.
std::optional<std::string> check_scope_name(std::string_view scope);

// Returns the topic whose ACLs apply to a subject.
std::string_view topic_of_subject(std::string_view subject);

}  // namespace ottla::registry
