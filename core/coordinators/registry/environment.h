// The resources that the registry states of one node share: the parser, the cache of parsed schemas, and their parts of
// the memory budget.
#pragma once

#include <algorithm>

#include "core/coordinators/registry/parsed_schemas.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/memory_budget.h"

namespace ottla::registry {

struct Environment {
  // A node has up to three registry states: one in the coordinator, and two in the node's read-only view while that
  // loads.
  static constexpr size_t kStatesMax = 3;

  // The parser must outlive all jobs that use it.
  explicit Environment(const SchemaParser& formats, MemoryBudget memory = {})
      : parser(formats),
        state_size_max(memory.of(MemoryPart::schema_states) / kStatesMax),
        lookups_size_max(memory.of(MemoryPart::schema_lookups)),
        cache(std::min(memory.of(MemoryPart::parsed_schemas), limits::kSchemaCacheSizeMax)),
        job_size_max(memory.of_one_job()),
        requests_size_max(memory.of_registry_requests()),
        response_size_max(std::min(requests_size_max, limits::kRegistryResponseSizeMax)) {}

  const SchemaParser& parser;
  // The limit on the size of the registry's state applies only to new registrations. Stored schemas are always loaded.
  const size_t state_size_max;
  // Record validation may use this much memory for the schemas that it has looked up, in addition to the cache.
  const size_t lookups_size_max;
  ParsedSchemas cache;
  const size_t job_size_max;
  // Limits the memory of the REST requests that wait at a node, and separately of those that wait at the leader.
  const size_t requests_size_max;
  const size_t response_size_max;
  // Counts the size of all schema contents, including deleted ones that a request still uses. Any thread may free a
  // content.
  const std::shared_ptr<std::atomic<size_t>> contents_size = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace ottla::registry
