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
        state_size_max(memory.of(MemoryShare::schemas) / 16 * 9 / kStatesMax),
        lookups_size_max(memory.of(MemoryShare::schemas) / 16),
        cache(std::min(memory.of(MemoryShare::schemas) / 16 * 6, limits::kSchemaCacheSizeMax)),
        job_size_max(memory.of_one_job()),
        requests_size_max(memory.of(MemoryShare::http) / 4),
        response_size_max(std::min(requests_size_max, limits::kRegistryResponseSizeMax)) {}

  const SchemaParser& parser;
  const size_t state_size_max;    // it limits registrations. A state loads whatever is stored
  const size_t lookups_size_max;  // what the validation of records knows of schemas, beyond the cache
  ParsedSchemas cache;
  const size_t job_size_max;
  const size_t requests_size_max;  // of those that wait at a node, and as much at the leader
  const size_t response_size_max;
  // Of the contents of all states, and of deleted ones that a request still has. Any thread may free a content.
  const std::shared_ptr<std::atomic<size_t>> contents_size = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace ottla::registry
