// Builds the dead letters of a share-partition (KIP-1191): a record for each one that was rejected or has run out of
// attempts. The broker writes them without asking ACLs, so their topic must have opted in.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "core/broker/share/share_context.h"
#include "core/broker/share/slice_reader.h"

namespace ottla {

struct DeadLetters {
  TopicId topic;
  PartitionIndex partition;
  Bytes batch;
  std::vector<UnfinishedRange> offsets;  // of the dead records; none: a cold read runs
};

struct DeadLetterSource {
  std::string_view group;
  const ShareSettings& settings;
  Log& log;
  SliceReader& reader;
};

// Makes one batch for the first of the `due` records. The error tells operators what is wrong.
Result<DeadLetters, std::string> build_dead_letters(ShareContext& context, const DeadLetterSource& source,
                                                    std::span<const UnfinishedRange> due);

}  // namespace ottla
