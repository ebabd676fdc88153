// The largest frames, strings, names and record batches. Kafka's formats fix most of them, and nearly every module
// depends on them.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This is the size of one request. socket.request.max.bytes cannot be more.
inline constexpr size_t kFrameSizeMax = 100 * kMiB;
// A frame before authentication only has to hold a SASL token or ApiVersions.
inline constexpr size_t kUnauthenticatedFrameSizeMax = 512 * kKiB;
// The largest encoded message, not counting records that are sent from files. A larger one is not sent, and its
// connection closes. Most clients accept 100 MB.
inline constexpr size_t kMessageSizeMax = 256 * kMiB;
// Old versions encode a string's length as an int16.
inline constexpr size_t kStringSizeMax = 32767;
inline constexpr size_t kPrincipalSizeMax = kStringSizeMax;
// A topic's name must still fit a file name with "-<partition>" and Kafka's suffixes.
inline constexpr size_t kTopicNameSizeMax = 249;
inline constexpr size_t kFileNameSizeMax = 255;

// Kafka's max.message.bytes includes a batch's base offset and length.
inline constexpr size_t kBatchOverhead = 12;
inline constexpr size_t kBatchSizeMax = kFrameSizeMax;
inline constexpr size_t kMaxMessageBytesDefault = kMiB + kBatchOverhead;
// Largest size of the records in one compressed batch; a batch that claims more is a decompression bomb. This is also
// the largest window of zstd's highest level, so a frame that states the size of its content may have a single segment.
inline constexpr size_t kBatchUncompressedSizeMax = 128 * kMiB;

}  // namespace ottla::limits
