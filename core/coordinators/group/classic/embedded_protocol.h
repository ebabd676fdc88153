// The subscriptions and assignments that are embedded in JoinGroup and SyncGroup, for the protocol type "consumer". The
// coordinator reads and writes them only when a group migrates between the protocols. These bytes have topic names,
// while we keep topic ids.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/state/consumer_state.h"
#include "core/metadata/image.h"

namespace ottla {

struct Subscription {
  std::vector<std::string> topics;  // ascending, each once
  Partitions owned;                 // only in topics that exist
  std::optional<std::string> rack;
  int16_t version = 0;  // of the bytes; the response to the member has the same
};

// Nothing: the bytes cannot be read.
std::optional<Subscription> read_subscription(std::string_view bytes, const MetadataImage& image);
std::optional<Partitions> read_assignment(std::string_view bytes, const MetadataImage& image);
// Whether an assignment also has data of its assignor, as those of Kafka Streams have.
bool has_user_data(std::string_view assignment);

// Deleted topics have no name and are left out.
std::string write_assignment(const Partitions& partitions, int16_t version, const MetadataImage& image);

}  // namespace ottla
