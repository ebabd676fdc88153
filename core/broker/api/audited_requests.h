// Makes entries of the audit log from requests and their responses. Kafka's messages are written by the tables of
// core/protocol/wire, so an API needs only its word in served.inc.
#pragma once

#include <memory>

#include "core/broker/audit/audit_entry.h"
#include "core/broker/services.h"

namespace ottla {

// Decodes a request that changes the cluster, and arranges for its entry. Null: it is malformed or too large for an
// entry, and its connection is closed; or it is parked until its user is within the rate, and begins again then.
const void* begin_audited_change(Services& services, RequestContextPtr& context);
// The same for OffsetCommit, which never waits. Only commits from outside a group's membership get an entry.
const void* begin_audited_commit(Services& services, RequestContextPtr& context);

// Sends a CreateTopics that the broker has made for such a client, as Purgatory::send_to_controller() does.
void send_audited_creation(Services& services, const RequestContext& cause, ForwardedRequest creation,
                           std::unique_ptr<DelayedOperation> parked, Instant deadline);

}  // namespace ottla
