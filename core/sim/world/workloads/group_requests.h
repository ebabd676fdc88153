// Fills in requests about one partition of a group, and reads their responses.
#pragma once

#include <string>
#include <utility>

#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/messages/09_offset_fetch.h"
#include "core/sim/world/invariants/group_invariants.h"

namespace ottla::sim {

inline constexpr wire::Version kOffsetsByNameMaxVersion =
    9;  // the last version of both that names topics instead of their ids

void build_offset_commit(const MemberIdentity& as, const TopicPartition& partition, Offset offset,
                         wire::OffsetCommitRequest& request, wire::Arena& arena);

// Requests the committed offset, but not while an open transaction may change it.
void build_offset_fetch(const std::string& group, const TopicPartition& partition, wire::OffsetFetchRequest& request,
                        wire::Arena& arena);
// The offset is -1 if none is committed.
std::pair<ErrorCode, Offset> parse_offset_fetch(const wire::OffsetFetchResponse& response);

}  // namespace ottla::sim
