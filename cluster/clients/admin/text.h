// Helpers for the wording of results and error messages.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "core/foundation/base/ascii.h"

namespace ottla::admin {

// "1 node", "3 nodes".
std::string count_text(size_t count, std::string_view thing);
// "node 3", "nodes 2 and 3", "nodes 1, 2 and 3". After twelve ids it only counts: "... and 30 more".
std::string nodes_text(const std::set<int32_t>& ids);
// Formats milliseconds since 1970 as "14:03:59.120", in the local time zone.
std::string time_of_day_text(int64_t ms);

}  // namespace ottla::admin
