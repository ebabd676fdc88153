// The table of admin operations, which take their arguments and return their results as JSON. It lets C, Python and the
// console offer every operation through one function. docs/reference/admin.md documents them.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "cluster/clients/admin/arguments.h"

namespace ottla::admin {

struct Operation {
  std::string_view name;
  std::span<const std::string_view> parameters;  // their names, without those that every operation accepts
  Future<std::string> (*start)(Admin, const Arguments&);
  bool changes = false;  // whether it changes the cluster; a call with "dryRun": true does not
};
std::span<const Operation> all_operations();

// Starts an operation. `arguments` is a JSON object. If the name or an argument is wrong, the error says why, and
// no request was sent.
Result<Future<std::string>, std::string> start_operation(Admin admin, std::string_view name,
                                                         std::string_view arguments);

}  // namespace ottla::admin
