// What a broker asks its host to do after a turn. The host passes the same Effects in every turn, so a turn allocates
// nothing once the vectors have grown.
//
// The outputs of one connection must be sent in their order. Everything else may be done in any order.
#pragma once

#include <memory>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/broker/runtime/output.h"
#include "core/foundation/base/strong_id.h"
#include "core/foundation/http/message.h"
#include "core/foundation/io/job.h"

namespace ottla {

using HttpCallId = StrongId<struct HttpCallIdTag, uint64_t>;
using ListenerId = StrongId<struct ListenerIdTag, uint32_t>;

enum class ReadingChange : uint8_t { stop, resume };

struct Effects {
  std::vector<Output> outputs;
  // The host stops or resumes reading these connections. Bytes that it has read already are still taken.
  std::vector<std::pair<ConnectionId, ReadingChange>> reading;
  // The host closes these once their outputs are sent. The broker has forgotten them, so client_closed() must not
  // follow.
  std::vector<ConnectionId> close;
  // Some of those that close. Their outputs hold much memory, so the host drops what it cannot send at once.
  std::vector<ConnectionId> discard;
  // For other nodes. The host opens a link to a node when it has something for it, and drops what it cannot send.
  std::vector<PeerEnvelope> messages;
  // The host runs these, at the same time if it can, and passes the results to completed().
  std::vector<std::pair<JobId, std::unique_ptr<Job>>> jobs;
  // One for each call of Broker::registry_request().
  std::vector<std::pair<HttpCallId, HttpResponse>> http_responses;

  void clear() {
    http_responses.clear();
    outputs.clear();
    reading.clear();
    close.clear();
    discard.clear();
    messages.clear();
    jobs.clear();
  }
  [[nodiscard]] bool empty() const {
    return outputs.empty() && reading.empty() && close.empty() && messages.empty() && jobs.empty() &&
           http_responses.empty();
  }
};

}  // namespace ottla
