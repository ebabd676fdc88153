// What the states of one node share: the parser, the cache of parsed schemas, and their parts of the memory budget.
#pragma once

#include <algorithm>

#include "core/coordinators/registry/parsed_schemas.h"
#include "core/foundation/model/memory_budget.h"

namespace ottla::registry {

struct Environment {
  // The coordinator has a state, and the view has two while it loads.
  static constexpr size_t kStatesMax = 3;

  // The parser outlives all work.
  explicit Environment(const SchemaParser& formats, MemoryBudget memory = {})
      : parser(formats),
        state_size_max(memory.of(MemoryPart::schema_states) / kStatesMax),
        lookups_size_max(memory.of(MemoryPart::schema_lookups)),
        cache(std::min(memory.of(MemoryPart::parsed_schemas), limits::kSchemaCacheSizeMax)),
        job_size_max(memory.of_one_job()),
        requests_size_max(memory.of_registry_requests()),
        response_size_max(std::min(requests_size_max, limits::kRegistryResponseSizeMax)) {}

  const SchemaParser& parser;
  const size_t state_size_max;    // limits new registrations; what is stored always loads
  const size_t lookups_size_max;  // for what record validation keeps in addition to the cache
  ParsedSchemas cache;
  const size_t job_size_max;
  const size_t requests_size_max;  // for requests that wait at a node, and again at the leader
  const size_t response_size_max;
  // The size of all schema contents, including deleted ones that a request still uses. Any thread may free a content.
  const std::shared_ptr<std::atomic<size_t>> contents_size = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace ottla::registry
