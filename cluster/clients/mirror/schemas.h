// The ids of schemas in copies. Records name their schemas by id, so two registries that share records must not give
// one id to different schemas. The registry of a copy therefore takes its new ids from a higher range.
//
// `exported` is the text of Cluster::export_schemas.
#pragma once

#include <string>
#include <vector>

#include "cluster/clients/mirror/host.h"

namespace ottla::mirror {

// 0 if its ids count from 1. It blocks, as does the next.
int32_t fetch_id_floor(const Cluster& cluster);
// Raises the floor of the target's ids far above those of the source. Returns a warning if the target cannot do that.
std::string separate_schema_ids(const Cluster& target, const std::string& exported, int32_t source_floor);

struct SchemaComparison {
  // The number of ids that have the same schema in both registries.
  size_t same_count = 0;
  std::vector<std::string> missing{};
  std::vector<std::string> different{};
};
// Whether each id of the source names the same schema at the target.
SchemaComparison compare_schemas(const std::string& source, const std::string& target);

}  // namespace ottla::mirror
