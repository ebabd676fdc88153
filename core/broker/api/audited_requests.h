// Builds audit log entries from requests and their responses. The messages are written using the tables of
// core/protocol/wire, so auditing an API takes only a value in the audit column of served.inc.
#pragma once

#include <memory>

#include "core/broker/api/services.h"
#include "core/broker/security/audit_entry.h"

namespace ottla {

using DecodedHandler = void (*)(Services&, RequestContextPtr, const void* request);

// Decodes a request that changes the cluster, arranges for its audit entry, and calls the handler once the audit log's
// rate limits allow it. If the request is malformed or too large for an entry, its connection is closed instead.
void handle_audited_change(Services& services, RequestContextPtr context, DecodedHandler handler);
// Decodes an OffsetCommit, which never waits for the audit log. Only commits from clients that are not members of the
// group get an entry. If the request is malformed, closes its connection and returns null.
const void* begin_audited_commit(Services& services, RequestContextPtr& context);

// Like Purgatory::send_to_controller(), but also audits the request. `creation` is a CreateTopics request that the
// broker has built on behalf of the client that sent `cause`.
void send_audited_creation(Services& services, const RequestContext& cause, ForwardedRequest creation,
                           std::unique_ptr<DelayedOperation> parked, Instant deadline);

}  // namespace ottla
