// Checks passwords off the event loop. A check takes milliseconds, and unauthenticated clients can cause any number of
// them. So only one check runs at a time, which leaves the other threads free for disk work. Client addresses take
// turns.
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

  // Queues the authenticator's password check. The check is skipped if the authenticator is gone when its turn comes.
  void add(const std::string& address, std::weak_ptr<SaslAuthenticator> authenticator);
  // Returns false if the job is not this verifier's password check.
  bool completed(JobId id, const Job& job);

  PasswordCache known;

 private:
  void begin_next();

  Jobs& jobs_;
  // The queue takes turns between client addresses.
  FairQueue<std::weak_ptr<SaslAuthenticator>> waiting_;
  std::optional<JobId> job_;
  // The running job checks this authenticator's password.
  std::weak_ptr<SaslAuthenticator> checked_;
};

}  // namespace ottla
