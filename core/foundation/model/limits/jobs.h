// Limits on the jobs that users' requests start (core/broker/runtime/job_queue.h).
#pragma once

#include <cstddef>

namespace ottla::limits {

// This many jobs run at a time. One user gets fewer, so that another user always finds a thread.
inline constexpr size_t kUserJobsMax = 3;
inline constexpr size_t kJobsOfOneUserMax = 2;

}  // namespace ottla::limits
