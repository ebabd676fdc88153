// Formats a message of the metadata quorum as one line of a trace.
#pragma once

#include <string>

#include "core/replication/raft/messages.h"

namespace ottla {

std::string text_of(const QuorumMessage& message);

}  // namespace ottla
