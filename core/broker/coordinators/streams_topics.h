// Creates the repartition topics and changelogs of streams groups.
#pragma once

#include <span>
#include <string_view>

#include "core/broker/services.h"
#include "core/coordinators/group/streams/topology.h"

namespace ottla {

// Sends the controller a CreateTopics in the name of the member, so its ACLs apply. The request has as many of the
// topics as fit into one. The group gets the result, if this node still coordinates it.
// False: nothing was sent, because the member has used up its controller_mutation_rate.
bool create_streams_topics(Services& services, RequestContext& member, std::string_view group,
                           std::span<const StreamsTopic> topics);

}  // namespace ottla
