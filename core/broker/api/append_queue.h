// Collects the small batches that Produce requests bring in one turn, so that each log can append them with one write.
//
// A queued batch has no offset yet, and its log knows nothing about it. So nothing has to be undone if the write fails.
// The batches are then appended one by one, and each gets its own result. The queue keeps the batches in arrival order,
// and is flushed before anything other than a client's request can change a replica.
//
// The queue is implemented in api/00_produce.cc, because it holds the requests of the Produce handler.
#pragma once

#include <memory>

namespace ottla {

struct Services;

class AppendQueue {
 public:
  static std::unique_ptr<AppendQueue> make(Services& services);
  virtual ~AppendQueue() = default;

  // Appends the queued batches, and lets their requests continue. Returns whether any batches were queued.
  virtual bool flush() = 0;
};

}  // namespace ottla
