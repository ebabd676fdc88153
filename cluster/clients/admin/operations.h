// The operations by name, with JSON for their arguments and results. So other languages have them all through one
// function. docs/reference/admin.md documents each.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "cluster/clients/admin/arguments.h"

namespace ottla::admin {

struct Operation {
  std::string_view name;
  std::string_view arguments;  // beyond those of every operation, with a comma and a space between them
  Future<std::string> (*start)(Admin, const Arguments&);
  bool changes = false;  // the cluster, unless it has the argument dryRun and that is true
};
std::span<const Operation> all_operations();

// Starts an operation. `arguments` is a JSON object. The error says what is wrong with the name or the arguments, and
// then nothing was sent.
Result<Future<std::string>, std::string> start_operation(Admin admin, std::string_view name,
                                                         std::string_view arguments);

}  // namespace ottla::admin
