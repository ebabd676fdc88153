#include "core/broker/shares/share_sessions.h"

#include "core/foundation/model/handles/shares.h"
#include "core/foundation/model/limits/shares.h"

namespace ottla {

ShareSessionPtr ShareSessions::find(std::string_view group, std::string_view member) const {
  const auto found = by_member_.find({group, member});
  return found == by_member_.end() ? nullptr : found->second;
}

ShareSessionPtr ShareSessions::open(std::string_view group, std::string_view member, ConnectionId connection) {
  if (ShareSessionPtr old = find(group, member)) end(std::move(old));
  if (std::cmp_greater_equal(count(), context_.broker.settings->get(settings::kGroupShareMaxShareSessions)))
    return nullptr;
  auto session = std::make_shared<ShareSession>();
  session->id = ShareSessionId(++opened_count_);
  session->group = group;
  session->member = member;
  session->connection = connection;
  by_member_[{session->group, session->member}] = session;
  by_connection_[{connection, session->id}] = session;
  return session;
}

void ShareSessions::begin_request(ShareSession& session) {
  context_.purgatory.wake(session.parked, DelayedOperation::Wake::completed);
  session.epoch = session.epoch == INT32_MAX ? 1 : session.epoch + 1;
  std::erase_if(session.forgotten, [&](const auto& entry) {
    const SharePartition* state = entry.second != nullptr ? entry.second->state() : nullptr;
    if (state != nullptr && state->is_held_by(session.id)) return false;
    leave(session, entry.second);
    return true;
  });
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the copy outlives the entries of the maps
void ShareSessions::end(ShareSessionPtr session) {
  session->has_ended = true;
  context_.purgatory.wake(session->parked, DelayedOperation::Wake::completed);
  session->fetched.merge(session->forgotten);
  for (const auto& entry : std::exchange(session->fetched, {})) leave(*session, entry.second);
  by_member_.erase({session->group, session->member});
  by_connection_.erase({session->connection, session->id});
}

void ShareSessions::connection_closed(ConnectionId connection) {
  auto at = by_connection_.lower_bound({connection, ShareSessionId(0)});
  while (at != by_connection_.end() && at->first.first == connection) end((at++)->second);
}

bool ShareSessions::add(ShareSession& session, const ShareTopicPartition& partition) {
  if (auto entry = session.forgotten.extract(partition)) {
    if (entry.mapped() != nullptr) entry.mapped()->subscribe(session.waiting);
    session.fetched.insert(std::move(entry));
  }
  if (!session.fetched.try_emplace(partition).second) return true;
  // Small sessions are exempt from the node's limit on session partitions, so that a few large ones cannot lock the
  // others out.
  const size_t memory_max = context_.broker.memory.of(MemoryPart::share_sessions);
  const bool is_node_full = ++partition_count_ > limits::kShareSessionsPartitionsMax || memory_size() > memory_max / 2;
  // A session may always have this many partitions. The limit on the number of sessions bounds their total.
  constexpr size_t kAlwaysAllowed = 8;
  if (memory_size() > memory_max) return session.fetched.size() + session.forgotten.size() <= kAlwaysAllowed;
  return session.fetched.size() + session.forgotten.size() <=
         (is_node_full ? limits::kSmallShareSessionPartitionsMax : limits::kShareSessionPartitionsMax);
}

size_t ShareSessions::memory_size() const {
  // The memory that one partition takes in a session's map and in the share-partition's list of waiters.
  constexpr size_t kEntrySize = 128;
  return count() * 2 * sizeof(ShareSession) + partition_count_ * kEntrySize +
         context_.by_log.size() * 2 * sizeof(SharePartitionLeader);
}

void ShareSessions::forget(ShareSession& session, const ShareTopicPartition& partition) {
  auto entry = session.fetched.extract(partition);
  if (!entry) return;
  if (entry.mapped() != nullptr) entry.mapped()->unsubscribe(session.waiting);
  session.forgotten.insert(std::move(entry));
}

void ShareSessions::leave(const ShareSession& session, SharePartitionLeader* partition) {
  --partition_count_;
  if (partition == nullptr) return;
  if (SharePartition* state = partition->change()) state->end_session(session.id, context_.broker.now);
  partition->unsubscribe(session.waiting);
  partition->unpin();
}

}  // namespace ottla
