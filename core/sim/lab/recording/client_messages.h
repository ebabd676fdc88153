// Summaries of the requests of clients and of their responses, from the bytes on the wire.
#pragma once

#include "core/protocol/wire/header.h"
#include "core/sim/lab/recording/message_summary.h"

namespace ottla::sim {

// Both take what follows the header.
MessageSummary summarize_request(LabWorld& world, Recording& recording, const wire::RequestHeader& header,
                                 BytesView body);
MessageSummary summarize_response(LabWorld& world, Recording& recording, const wire::RequestHeader& header,
                                  const MessageSummary& request, BytesView body);

}  // namespace ottla::sim
