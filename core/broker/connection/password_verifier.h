// Checks passwords off the event loop. A check takes milliseconds, and unauthenticated clients decide how many there
// are. So only one runs at a time, which leaves the other threads to the disks, and the clients' addresses take turns.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/access/plain.h"
#include "core/foundation/base/fair_queue.h"
#include "core/foundation/io/job.h"

namespace ottla {

class SaslAuthenticator;

class PasswordVerifier {
 public:
  explicit PasswordVerifier(Jobs& jobs) : jobs_(jobs) {}

  // Runs the authenticator's work when its turn comes, unless the authenticator is gone by then.
  void add(const std::string& address, std::weak_ptr<SaslAuthenticator> authenticator);
  // False: the job is somebody else's.
  bool completed(JobId id, const Job& job);

  PasswordCache known;

 private:
  void begin_next();

  Jobs& jobs_;
  FairQueue<std::weak_ptr<SaslAuthenticator>> waiting_;  // by address
  std::optional<JobId> job_;
  std::weak_ptr<SaslAuthenticator> checked_;  // by that job
};

}  // namespace ottla
