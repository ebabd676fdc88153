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

// The one spelling that the state uses. A subject that names no context is in `context`.
std::string qualify(std::string_view subject, std::string_view context);

// Why a qualified scope has an illegal name. Nothing if it is legal.
std::optional<std::string> check_scope_name(std::string_view scope);

// The topic whose ACLs count for a subject.
std::string_view topic_of_subject(std::string_view subject);

}  // namespace ottla::registry
