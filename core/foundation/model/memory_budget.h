// The memory that a node may use for its clients: ottla.memory.budget.bytes. It is divided into fixed shares,
// so that no kind of use can take memory from another. docs/operating/memory.md says what happens when a share is full.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <optional>
#include <string_view>

#include "core/foundation/model/limits/jobs.h"

namespace ottla {

enum class MemoryShare : uint8_t {
  connections,   // requests, responses, and the results of their jobs
  jobs,          // what the jobs of users need while they run
  schemas,       // stored and parsed schemas
  coordinators,  // groups, offsets and transactions
  sessions,      // the fetch sessions of consumers and share consumers
  http,          // requests and responses at the HTTP ports
  replication,   // batches on their way to followers and to the disk
};
inline constexpr std::array<std::string_view, 7> kMemoryShareNames = {
    "connections", "jobs", "schemas", "coordinators", "sessions", "http", "replication"};

// A fixed fraction of a share, or an allowance in addition to the shares.
enum class MemoryPart : uint8_t {
  schema_states,
  parsed_schemas,
  schema_lookups,  // what the validation of records knows about schemas
  fetch_sessions,
  share_sessions,
  registry_port,
  metrics_port,
  console_port,
  leader_tails,
  unsynced_batches,  // they also get whatever kLeaderTailsSizeMax keeps the leader tails from using
  producers,         // the producer state of all replicas
  console_operations,
  compaction_keys,
  metadata_cache,
  network_buffers,  // the buffers of the connections on network threads
  remote_storage,   // the objects that are being uploaded, and the cache of what was read from the bucket
};

namespace memory_table {

struct Fraction {
  MemoryPart part;
  std::optional<MemoryShare> share;  // none: a fraction of the budget's size, in addition to the shares
  size_t numerator;
  size_t denominator;
};

inline constexpr std::array<size_t, kMemoryShareNames.size()> kSixteenths = {5, 3, 3, 2, 1, 1, 1};
inline constexpr Fraction kParts[] = {
    {MemoryPart::schema_states, MemoryShare::schemas, 9, 16},
    {MemoryPart::parsed_schemas, MemoryShare::schemas, 6, 16},
    {MemoryPart::schema_lookups, MemoryShare::schemas, 1, 16},
    {MemoryPart::fetch_sessions, MemoryShare::sessions, 1, 2},
    {MemoryPart::share_sessions, MemoryShare::sessions, 1, 2},
    {MemoryPart::registry_port, MemoryShare::http, 1, 2},
    {MemoryPart::metrics_port, MemoryShare::http, 1, 4},
    {MemoryPart::console_port, MemoryShare::http, 1, 4},
    {MemoryPart::leader_tails, MemoryShare::replication, 1, 2},
    {MemoryPart::unsynced_batches, MemoryShare::replication, 1, 2},
    {MemoryPart::producers, std::nullopt, 1, 4},
    {MemoryPart::console_operations, std::nullopt, 1, 8},
    {MemoryPart::compaction_keys, std::nullopt, 1, 8},
    {MemoryPart::metadata_cache, std::nullopt, 1, 8},
    {MemoryPart::network_buffers, std::nullopt, 1, 8},
    {MemoryPart::remote_storage, std::nullopt, 1, 8},
};

constexpr size_t sixteenths_of_parts(std::optional<MemoryShare> share) {
  size_t sum = 0;
  for (const Fraction& row : kParts) sum += row.share == share ? 16 * row.numerator / row.denominator : 0;
  return sum;
}

static_assert(std::accumulate(kSixteenths.begin(), kSixteenths.end(), size_t{0}) == 16);
static_assert(std::all_of(std::begin(kParts), std::end(kParts),
                          [](const Fraction& row) {
                            return &row == &kParts[static_cast<size_t>(row.part)] &&
                                   (!row.share || sixteenths_of_parts(row.share) == 16);
                          }),
              "the rows are in the order of MemoryPart, and the parts of a share add up to all of it");
static_assert(sixteenths_of_parts(std::nullopt) <= 16, "by default, only as much memory again is left for these");

}  // namespace memory_table

class MemoryBudget {
 public:
  static constexpr size_t kSizeMin = size_t{128} << 20;
  static constexpr size_t kSizeWithoutHost = size_t{8} << 30;  // for simulations, which have no real machine

  constexpr MemoryBudget() = default;
  constexpr explicit MemoryBudget(size_t size) : size_(size) {}

  [[nodiscard]] constexpr size_t size() const { return size_; }
  [[nodiscard]] constexpr size_t of(MemoryShare share) const {
    return size_ / 16 * memory_table::kSixteenths[static_cast<size_t>(share)];
  }
  [[nodiscard]] constexpr size_t of(MemoryPart part) const {
    const auto& row = memory_table::kParts[static_cast<size_t>(part)];
    return (row.share ? of(*row.share) : size_) / row.denominator * row.numerator;
  }
  [[nodiscard]] constexpr size_t of_one_job() const { return of(MemoryShare::jobs) / limits::kUserJobsMax; }
  // Bounds the registry requests that wait at a node, and separately those that wait at the registry's leader.
  [[nodiscard]] constexpr size_t of_registry_requests() const { return of(MemoryPart::registry_port) / 2; }
  [[nodiscard]] constexpr size_t producers_max() const { return of(MemoryPart::producers) / kProducerSize; }

 private:
  static constexpr size_t kProducerSize = 224;

  size_t size_ = kSizeWithoutHost;
};

}  // namespace ottla
