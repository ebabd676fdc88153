// Gathers the small batches that Produce requests bring in one turn, so that each log takes them with one write.
//
// A queued batch has no offset yet, and its log knows nothing of it. So nothing has to be undone if the write fails:
// the batches are then appended one by one, and each gets its own result. The queue keeps the order in which the
// batches came, and is emptied before anything but a client's request can change a replica.
//
// api/00_produce.cc implements it, because it holds that handler's requests.
#pragma once

#include <memory>

namespace ottla {

struct Services;

class AppendQueue {
 public:
  static std::unique_ptr<AppendQueue> make(Services& services);
  virtual ~AppendQueue() = default;

  // Appends what is queued, and lets its requests continue. Returns whether there were any.
  virtual bool flush() = 0;
};

}  // namespace ottla
