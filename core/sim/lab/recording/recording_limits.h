// The bounds on a script and on its recording. They count things and never measure time, so a script is cut at the same
// point on every machine. docs/internals/playground.md lists them.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/base/time.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::sim {

// --- A script beyond these is an error.

inline constexpr size_t kScriptSizeMax = 256 * limits::kKiB;
inline constexpr size_t kScriptStepSizeMax = 1000;
inline constexpr size_t kScriptNodesMax = 20;

// --- A recording is cut at these.

inline constexpr size_t kRecordedStepsMax = limits::kConsoleSimulationStepsMax;
inline constexpr Duration kRecordedTimeMax = Duration::from_s(15 * 60);
inline constexpr size_t kRecordedReplicasMax = 1000;  // those of internal topics included
inline constexpr size_t kRecordedClientsMax = 100;
inline constexpr size_t kRecordedRecordsMax = 20'000;
inline constexpr size_t kRecordedValuesSizeMax = 32 * limits::kMiB;
inline constexpr uint64_t kRecordedWritesSizeMax = 128 * limits::kMiB;  // to all disks together
inline constexpr int64_t kRecordingWorkMax = 4'000'000;                 // see Recording::add_work()
inline constexpr size_t kRecordingSizeMax = 8 * limits::kMiB;

// A batch lists only its last records. The picture has room for fewer.
inline constexpr size_t kBatchRecordsMax = 20;

// What happens to every record, such as a sync, gets an event only so often. More would hide the other events.
inline constexpr size_t kRoutineEventsMax = 8;

}  // namespace ottla::sim
