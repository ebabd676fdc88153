// The audit log's entries for writes to the schema registry.
#pragma once

#include "core/broker/security/audit_log.h"
#include "core/foundation/http/message.h"

namespace ottla {

// Adds the audit entry for an admitted write to the schema registry. `response` is null if the client has disconnected.
void audit_registry_write(AuditLog& log, const Principal& principal, std::string_view client,
                          const HttpRequest& request, const HttpResponse* response, size_t paid_size);

}  // namespace ottla
