// What the files of the Protobuf format share. libprotobuf parses and links schemas. Option values and payloads are
// read here, because its dynamic messages take stack and memory without a bound (docs/internals/decisions.md).
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "cluster/schema/protobuf/versions.h"
#include "core/coordinators/registry/schema_budget.h"
#include "core/foundation/base/result.h"

namespace ottla::protobuf {

using FileProto = pb::FileDescriptorProto;
using FieldType = pb::FieldDescriptor::Type;

// Bad input. It is thrown only inside this folder: each entry point turns it into its result with catch_refusal().
struct Refusal {
  std::string message;
};

[[noreturn, gnu::cold, gnu::noinline]] inline void refuse(std::initializer_list<std::string_view> parts) {
  std::string message;
  for (const std::string_view part : parts) message += part;
  throw Refusal{std::move(message)};
}

// Takes the result of a charge to a SchemaBudget.
inline void require_budget(bool is_within) {
  if (!is_within) refuse({"the budget is used up"});
}

template <class Work>
Result<void, std::string> catch_refusal(const Work& work) {
  try {
    work();
    return {};
  } catch (Refusal& refusal) {
    return Failure(std::move(refusal.message));
  }
}

inline std::string qualified(std::string_view scope, std::string_view name) {
  return std::string(scope).append(scope.empty() ? "" : ".").append(name);
}

}  // namespace ottla::protobuf
