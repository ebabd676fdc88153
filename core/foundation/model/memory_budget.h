// The memory that a node spends on what clients ask of it: ottla.memory.budget.bytes. It is divided into fixed shares,
// so that no kind of use can take memory from another. docs/operating/memory.md says what happens when a share is full.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string_view>

#include "core/foundation/model/limits.h"

namespace ottla {

enum class MemoryShare : uint8_t {
  connections,   // requests, responses, and the results of their jobs
  jobs,          // what the jobs of users need while they run
  schemas,       // stored and parsed schemas
  coordinators,  // groups, offsets and transactions
  sessions,      // of consumers and share consumers
  http,          // requests and responses at the HTTP ports
  replication,   // batches on their way to followers and to the disk
};
inline constexpr std::array<std::string_view, 7> kMemoryShareNames = {
    "connections", "jobs", "schemas", "coordinators", "sessions", "http", "replication"};

class MemoryBudget {
 public:
  static constexpr size_t kSizeMin = size_t{128} << 20;
  static constexpr size_t kSizeWithoutHost = size_t{8} << 30;  // in simulations, which know no machine

  constexpr MemoryBudget() = default;
  constexpr explicit MemoryBudget(size_t size) : size_(size) {}

  [[nodiscard]] constexpr size_t size() const { return size_; }
  [[nodiscard]] constexpr size_t of(MemoryShare share) const {
    return size_ / 16 * kSixteenths[static_cast<size_t>(share)];
  }
  [[nodiscard]] constexpr size_t of_one_job() const { return of(MemoryShare::jobs) / limits::kUserJobsMax; }
  // Beside the shares, a quarter of the budget's size is for the producers that replicas remember.
  [[nodiscard]] constexpr size_t producers_max() const { return size_ / 4 / kProducerSize; }

 private:
  static constexpr size_t kProducerSize = 224;
  static constexpr std::array<size_t, kMemoryShareNames.size()> kSixteenths = {5, 3, 3, 2, 1, 1, 1};
  static_assert(std::accumulate(kSixteenths.begin(), kSixteenths.end(), size_t{0}) == 16);

  size_t size_ = kSizeWithoutHost;
};

}  // namespace ottla
