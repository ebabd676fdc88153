// Any request of Kafka's protocol, and any admin operation, as JSON. So other languages need no function for each.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "cluster/clients/records/event_queue.h"
#include "cluster/clients/records/shared_client.h"

namespace ottla {

// Sends the request `api` ("CreateTopics"). `body` is an object with Kafka's names of the fields; missing ones get
// their defaults. `to` names who gets it: "" any broker, "broker 2", "partition 0 of orders" its leader, "group
// billing" or "transaction billing-1" its coordinator. The response comes to the queue as JSON, in the text of the
// event.
//
// A returned error was found before anything was sent. An error in the event's code means that there was no response.
// The broker's own errors are in the response.
Result<void, ClientError> call_json(SharedClient& client, std::string_view api, const std::string& body,
                                    std::string_view to, Duration timeout, std::shared_ptr<EventQueue> queue,
                                    uint64_t tag);

// Starts an operation of cluster/clients/admin/operations.h, which is retried until the timeout. The event has its result as
// JSON, or the code and the text of its error. A returned error was found before anything was sent.
Result<void, ClientError> call_admin(SharedClient& client, std::string_view operation, std::string_view arguments,
                                     Duration timeout, std::shared_ptr<EventQueue> queue, uint64_t tag);

}  // namespace ottla
