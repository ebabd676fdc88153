// A coordinator behind a network partition may have been replaced without knowing it. It then refuses what its
// successor has allowed, and a producer treats such an error as fatal. So a non-retriable error is returned only after
// the followers have confirmed that this broker still leads the coordinator's partition.
#pragma once

#include <utility>
#include <vector>

#include "core/broker/confirmation_wait.h"
#include "core/foundation/model/errors.h"

namespace ottla {

inline bool is_non_retriable(ErrorCode error) { return error != ErrorCode::none && !is_retriable(error); }

// Calls report(error) once: at once if the error is retriable, or if there was no error. If nobody confirms in time,
// the error is coordinator_not_available. `log` is the one of the coordinator's partition.
template <class Report>
void report_when_confirmed(Services& services, LogNumber log, ErrorCode error, Report report) {
  std::vector<LeadershipProbe> probes;
  if (is_non_retriable(error)) {
    Replica* replica = services.replicas->find(log);
    const uint64_t probe_number = replica == nullptr ? 0 : replica->request_leadership_check();
    if (probe_number != 0) probes.push_back({log, replica->leader_epoch(), probe_number});
  }
  respond_when_confirmed(services, std::move(probes), kConfirmationWait, true,
                         [report = std::move(report), error](std::span<const LeadershipStatus> outcomes) mutable {
                           report(all_confirmed(outcomes) ? error : ErrorCode::coordinator_not_available);
                         });
}

}  // namespace ottla
