// What a broker asks its host to do after a turn. The host passes the same Effects in every turn, so a turn allocates
// nothing once the vectors have grown.
//
// The outputs of one connection must be sent in their order. Everything else may be done in any order.
#pragma once

#include <memory>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/broker/runtime/listener.h"
#include "core/broker/runtime/output.h"
#include "core/foundation/http/message.h"
#include "core/foundation/io/job.h"

namespace ottla {

struct Effects : ConnectionEffects {
  // Messages for other nodes. The host opens a link to a node when it has a message for it, and drops what it cannot
  // send.
  std::vector<PeerEnvelope> messages;
  // The host runs these jobs, concurrently if it can, and passes their results to Broker::completed().
  std::vector<std::pair<JobId, std::unique_ptr<Job>>> jobs;
  // Each call of Broker::registry_request() gets one HTTP response here.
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
