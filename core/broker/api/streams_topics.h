// Creates the repartition topics and changelogs of streams groups.
#pragma once

#include <span>
#include <string_view>

#include "core/broker/api/services.h"
#include "core/coordinators/group/streams/topology.h"

namespace ottla {

// Sends the controller a CreateTopics request on behalf of the group member, so the member's ACLs apply. The request
// includes as many of the topics as fit. The group gets the result if this node still coordinates it. Returns false and
// sends nothing if the member has exceeded its controller_mutation_rate or the audit log's rate limit.
bool create_streams_topics(Services& services, RequestContext& member, std::string_view group,
                           std::span<const StreamsTopic> topics);

}  // namespace ottla
