// The metrics of `ottla backup --follow`, which a thread of their own serves for Prometheus.
#pragma once

#include <atomic>
#include <mutex>
#include <string>

#include "cluster/clients/mirror/archive/format.h"
#include "cluster/transport/net/thread.h"

namespace ottla {
class Loop;
}

namespace ottla::cli {

class BackupMetrics {
 public:
  // Listens at host:port. Throws a CommandError if it cannot.
  BackupMetrics(const std::string& address, Duration interval);
  ~BackupMetrics();

  // A backup has ended. Null: it has failed.
  void count(const mirror::Manifest* manifest);

 private:
  [[nodiscard]] std::string page();

  const Duration interval_;
  std::mutex mutex_;        // guards everything below
  Timestamp last_success_;  // or the start
  int64_t success_count_ = 0;
  int64_t failure_count_ = 0;
  int64_t size_ = 0;
  size_t problem_count_ = 0;
  Loop* loop_ = nullptr;  // while it runs
  std::atomic<bool> is_stopping_ = false;
  Thread thread_;
};

}  // namespace ottla::cli
