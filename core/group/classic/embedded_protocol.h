// What members of the classic protocol tell each other through the coordinator, in groups of type "consumer". The
// coordinator reads and writes it only where a group changes from one protocol to the other. Topics are named in these
// bytes, while we keep their ids.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/group/state/consumer_state.h"
#include "core/metadata/image.h"

namespace ottla {

struct Subscription {
  std::vector<std::string> topics;  // ascending, each once
  Partitions owned;                 // only in topics that exist
  std::optional<std::string> rack;
  int16_t version = 0;  // of the bytes; the answer to the member has the same
};

// Nothing: the bytes cannot be read.
std::optional<Subscription> read_subscription(std::string_view bytes, const MetadataImage& image);
std::optional<Partitions> read_assignment(std::string_view bytes, const MetadataImage& image);

// Deleted topics have no name and are left out.
std::string write_assignment(const Partitions& partitions, int16_t version, const MetadataImage& image);

}  // namespace ottla
