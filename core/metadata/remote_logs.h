// Converts remote logs (core/foundation/model/remote_log.h) to their records, and back.
#pragma once

#include <optional>

#include "core/foundation/model/remote_log.h"
#include "core/metadata/image.h"
#include "core/metadata/records.h"

namespace ottla {

namespace wire {
struct RemoteLogRecord;
}

// A broker sends a RemoteLogChange as an internal ForwardedRequest with this key, which belongs to no API.
inline constexpr int16_t kRemoteLogChangeKey = 2000;

void add_remote_log(const RemoteLog& log, RecordList& records);
void add_tombstone_removal(const RemoteLog& tombstone, RecordList& records);
// Returns nothing if the values cannot be right.
std::optional<RemoteLog> read_remote_log(const wire::RemoteLogRecord& record);

// Whether some partition of the topic is read-only, because its folder belongs to another cluster.
bool is_attached(const MetadataImage& image, const TopicImage& topic);

Bytes encode_remote_log_change(const RemoteLogChange& change);
std::optional<RemoteLogChange> decode_remote_log_change(BytesView bytes);

}  // namespace ottla
