#include "cluster/server/faults/operations.h"

namespace ottla::faults {

const std::vector<Subject>& all_subjects() {
  // It is never destroyed, because a thread may run an operation while the process exits.
  static const auto* const subjects =
      new std::vector<Subject>{request_faults(), node_faults(),   port_faults(), leader_faults(), group_faults(),
                               disk_faults(),    bucket_faults(), time_faults(), chaos_faults(),  healing()};
  return *subjects;
}

const Operation& find_operation(std::string_view name) {
  std::string names;
  for (const Subject& subject : all_subjects()) {
    for (const Operation& operation : subject.operations) {
      if (operation.name == name) return operation;
      names.append(names.empty() ? "" : ", ").append(operation.name);
    }
  }
  throw Error(ErrorCode::invalid_argument, "there is no operation " + std::string(name) + ", only " + names);
}

}  // namespace ottla::faults
