// Reads and writes the subscriptions and assignments that are embedded in JoinGroup and SyncGroup, for the protocol
// type "consumer". The coordinator needs them when a group migrates between the classic and the consumer protocol. The
// encoded form names topics, while the coordinator keeps topic ids.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/state/consumer_state.h"
#include "core/metadata/image.h"

namespace ottla {

struct Subscription {
  // The topic names are sorted and unique.
  std::vector<std::string> topics;
  // The owned partitions leave out topics that do not exist.
  Partitions owned;
  std::optional<std::string> rack;
  // The member encoded its subscription in this version, and gets its assignment in the same version.
  int16_t version = 0;
};

// Both functions return nothing if the bytes are malformed.
std::optional<Subscription> read_subscription(std::string_view bytes, const MetadataImage& image);
std::optional<Partitions> read_assignment(std::string_view bytes, const MetadataImage& image);
// Returns whether an assignment carries user data from its assignor, as the assignments of Kafka Streams do.
bool has_user_data(std::string_view assignment);

// Encodes an assignment. Deleted topics are left out, because they have no name any more.
std::string write_assignment(const Partitions& partitions, int16_t version, const MetadataImage& image);

}  // namespace ottla
