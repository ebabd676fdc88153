// Schemas as text for people.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/clients/records/registry_client.h"

namespace ottla::cli {

// The text of a schema in lines. JSON is indented, but what fits on a line stays there.
std::vector<std::string> schema_lines(const SchemaDefinition& definition);

// All lines of both, each after "- ", "+ " or two spaces.
std::vector<std::string> diff_lines(const std::vector<std::string>& from, const std::vector<std::string>& to);

}  // namespace ottla::cli
