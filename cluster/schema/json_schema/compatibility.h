// Proves that a reader accepts every value that a writer accepts. What it cannot prove counts as incompatible.
#pragma once

#include "cluster/schema/json_schema/graph.h"

namespace ottla::json_schema {

// Schema::incompatibilities().
std::vector<std::string> compare(const Node& reader, const Node& writer, SchemaBudget& budget);

}  // namespace ottla::json_schema
