// The audit log's entries for writes to the schema registry.
#pragma once

#include "core/broker/audit/audit_log.h"
#include "core/foundation/http/message.h"

namespace ottla {

// Adds the entry of a write to the schema registry, which was admitted. `response` is null if the client has gone.
void audit_registry_write(AuditLog& log, const Principal& principal, std::string_view client,
                          const HttpRequest& request, const HttpResponse* response, size_t paid_size);

}  // namespace ottla
