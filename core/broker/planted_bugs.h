// The bugs that can be planted in this room: see core/base/planted.h.
#pragma once

#include <cstdint>

#include "core/base/planted.h"

namespace ottla {

enum class BrokerBug : uint8_t {
  none,
  answered_at_append,      // acks=all is answered as soon as the leader has the records
  answers_overtake,        // an answer is sent when it is ready, though earlier requests still wait
  session_forgets_news,    // a fetch session does not learn that its partition has new records
  aborted_not_listed,      // readers of committed records do not learn which transactions were aborted
  late_batch_let_in,       // a partition takes transactional batches without asking their coordinator
  answered_before_known,   // a client hears that its topic exists before this node knows the topic
  lost_question_repeated,  // a client is told to repeat what the controller may have done already
  offsets_torn_off,        // a group's offsets are aborted though the transaction they belong to is committed
  marker_asked_twice,      // a leader is asked twice for a marker, and the transaction is complete by its first answer
  outlives_its_leader,     // a write waits on when its leader is replaced, and what the next one commits answers it
  old_end_told,            // a new leader tells where the records end before it knows what was committed
  old_offsets_told,        // a coordinator tells a group's offsets without asking whether it still is one
  refused_marker_counts,   // a marker counts as written though its leader on another node refused it or was not reached
};

#ifdef OTTLA_BROKER_BUG
template <>
inline constexpr BrokerBug kPlanted<BrokerBug> = BrokerBug::OTTLA_BROKER_BUG;
#endif

}  // namespace ottla
