// Limits on decoding and encoding Kafka's messages (core/protocol/wire).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr size_t kClientIdSizeMax = 32767;

// Memory that decoding one request may use beside its frame. Well-formed requests need up to 16 times their size,
// because an empty string has 1-3 bytes on the wire and 16-48 in memory. A request that needs more than the
// cap is malformed.
inline constexpr size_t kArenaSizeMin = 64 * kKiB;
inline constexpr size_t kArenaSizePerFrameByte = 16;
inline constexpr size_t kArenaSizeMax = 64 * kMiB;
constexpr size_t arena_size_max(size_t frame_size) {
  if (frame_size > (kArenaSizeMax - kArenaSizeMin) / kArenaSizePerFrameByte) return kArenaSizeMax;
  return kArenaSizeMin + kArenaSizePerFrameByte * frame_size;
}
// An arena keeps this much memory for the next message of its connection.
inline constexpr size_t kArenaRetainedMax = 256 * kKiB;

// Unknown tagged fields in one message. The decoder skips them and keeps nothing, so the limit on memory does not cover
// them, but each costs the loop 14 ns. A newer client sends one or two in a struct.
inline constexpr size_t kTagsSkippedMax = 50'000;
// The message types fix this depth, because none of them is recursive.
inline constexpr int kMessageNestingMax = 6;
// Smaller pieces are copied into a response instead of referenced.
inline constexpr size_t kSliceSizeMin = 4 * kKiB;

}  // namespace ottla::limits
