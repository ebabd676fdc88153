// How `ottla fault` reaches a cluster for tests: through the JSON API of its console, which no fault affects.
#pragma once

#include <string>

#include "cluster/cli/admin/cluster_client.h"
#include "core/foundation/json/json.h"

namespace ottla::cli {

// Runs an operation of cluster/server/faults/operations.h, and throws a CommandError if it fails. Without the URL of a
// `console`, it finds that of the `ottla node --dev` which has one of the bootstrap addresses.
JsonValue request_fault(const ConnectionOptions& options, const std::string& console, const std::string& operation,
                        const JsonValue& arguments);

}  // namespace ottla::cli
