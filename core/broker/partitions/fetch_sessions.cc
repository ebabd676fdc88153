#include "core/broker/partitions/fetch_sessions.h"

#include <utility>

#include "core/foundation/base/endian.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/fetch.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {
namespace {

// The memory of one slot, including spare vector capacity and its map entries. A session keeps a freed slot for reuse.
constexpr size_t kSessionSlotSize = 2 * sizeof(FetchPartition) + 160;
// The memory of one topic name's entry, not counting its characters.
constexpr size_t kSessionNameSize = 96;

}  // namespace

void FetchSession::begin_fetch(Instant now) {
  epoch = epoch == INT32_MAX ? 1 : epoch + 1;
  used_ = now;
  advanced.clear();
  // The per-partition totals were counted for the previous fetch, so they are reset.
  for (const uint32_t slot : dirty_) items[slot].totals = {};
}

void FetchSession::mark_dirty(uint32_t slot) {
  FetchPartition& item = items[slot];
  if (std::exchange(item.dirty, true)) return;
  item.totals = {};
  dirty_.push_back(slot);
}

void FetchSession::responded() {
  const size_t count = dirty_.size();
  size_t kept = 0;
  for (size_t at = 0; at < count; ++at) {
    const uint32_t slot = dirty_[at];
    FetchPartition& item = items[slot];
    if (std::exchange(item.returned_records, false)) {
      dirty_.push_back(slot);
    } else if (item.failed || item.cold_started || item.more) {
      dirty_[kept++] = slot;
    } else {
      item.dirty = false;
    }
  }
  dirty_.erase(dirty_.begin() + static_cast<ptrdiff_t>(kept), dirty_.begin() + static_cast<ptrdiff_t>(count));
  // Partitions whose logs advanced after the fetch had read them stay dirty, so that the next fetch returns their new
  // records.
  for (const uint32_t slot : advanced) mark_dirty(slot);
  advanced.clear();
}

bool FetchSessions::has_space_for(size_t partition_count) const {
  return partition_count_ + partition_count <= limits::kFetchSessionPartitionsMax &&
         memory_.size() + partition_count * kSessionSlotSize <= memory_max_;
}

FetchSession* FetchSessions::create(std::span<const FetchPartition> items, bool by_id, Instant now) {
  if (sessions_max_ == 0) return nullptr;
  while (sessions_.size() >= sessions_max_ || !has_space_for(items.size())) {
    if (evict_one(items.size(), now)) continue;
    report_limit(sink_, Limit::fetch_sessions);
    return nullptr;
  }
  auto made = std::make_unique<FetchSession>();
  FetchSession& session = *made;
  session.id = new_id();
  session.by_id = by_id;
  session.memory_.set_parent(&memory_);
  session.created_ = session.used_ = now;
  sessions_.emplace(session.id, std::move(made));
  for (const FetchPartition& item : items) {
    if (!upsert(session, item)) {
      remove(session.id);
      return nullptr;
    }
  }
  return &session;
}

// Session ids are random, so that a client cannot guess another client's id by counting.
int32_t FetchSessions::new_id() {
  while (true) {
    uint8_t bytes[4];
    entropy_.fill(bytes);
    const int32_t id = load_be<int32_t>(bytes) & INT32_MAX;
    if (id != 0 && !sessions_.contains(id)) return id;
  }
}

bool FetchSessions::evict_one(size_t size, Instant now) {
  const FetchSession* unused = nullptr;
  const FetchSession* smallest = nullptr;
  for (const auto& [id, session] : sessions_) {
    if (session->parked.value() != 0) continue;
    if (unused == nullptr || session->used_ < unused->used_) unused = session.get();
    if (session->created_ + kEvictableAfter <= now && (smallest == nullptr || session->size() < smallest->size())) {
      smallest = session.get();
    }
  }
  if (unused != nullptr && unused->used_ + kEvictableAfter <= now) {
    remove(unused->id);
    return true;
  }
  // A session in use is evicted for a larger one only if there are too many sessions, not if there are too many
  // partitions.
  if (sessions_.size() < sessions_max_ || smallest == nullptr || smallest->size() >= size) return false;
  remove(smallest->id);
  return true;
}

FetchSession* FetchSessions::find(int32_t id) {
  const auto at = sessions_.find(id);
  return at == sessions_.end() ? nullptr : at->second.get();
}

void FetchSessions::remove(int32_t id) {
  FetchSession* session = find(id);
  if (session == nullptr) return;
  for (uint32_t slot = 0; slot < session->items.size(); ++slot) {
    if (session->items[slot].used) unwatch(*session, slot);
  }
  partition_count_ -= session->size();
  sessions_.erase(id);
}

bool FetchSessions::upsert(FetchSession& session, const FetchPartition& item) {
  if (item.name.size() > limits::kTopicNameSizeMax) return false;
  const FetchSession::Key key{.topic_id = item.topic_id, .name = item.name, .index = item.index};
  if (const uint32_t* slot = session.slots_.find(key); slot != nullptr) {
    FetchPartition& known = session.items[*slot];
    known.size_max = item.size_max;
    known.offset = item.offset;
    known.current_leader_epoch = item.current_leader_epoch;
    known.last_fetched = item.last_fetched;
    known.cold_started = false;
    known.probe_epoch = kNoLeaderEpoch;
    // `item` carries these results of a response only when the session is being created. If its first fetch names a
    // partition twice, the last entry wins.
    known.returned_records = item.returned_records;
    known.more = item.more;
    known.failed = item.failed;
    session.mark_dirty(*slot);
    return true;
  }
  if (!has_space_for(1)) {
    report_limit(sink_, Limit::fetch_sessions);
    return false;
  }
  uint32_t slot = 0;
  if (session.free_.empty()) {
    slot = static_cast<uint32_t>(session.items.size());
    session.items.emplace_back();
    session.memory_.charge(kSessionSlotSize);
  } else {
    slot = session.free_.back();
    session.free_.pop_back();
  }
  FetchPartition& added = session.items[slot];
  // The slot may still be in the dirty list from the item that used it before.
  const bool listed = added.dirty;
  added = item;
  added.used = true;
  added.dirty = listed;
  added.log = LogNumber(0);
  auto name = session.names_.find(item.name);
  if (name == session.names_.end()) name = session.names_.emplace(item.name, 0).first;
  if (name->second++ == 0) session.memory_.charge(kSessionNameSize + item.name.size());
  added.name = name->first;
  session.slots_[{.topic_id = added.topic_id, .name = added.name, .index = added.index}] = slot;
  ++partition_count_;
  session.mark_dirty(slot);
  watch(session, added, item.log);
  return true;
}

void FetchSessions::forget(FetchSession& session, const FetchSession::Key& key) {
  if (key.name.size() > limits::kTopicNameSizeMax) return;
  const uint32_t* found = session.slots_.find(key);
  if (found == nullptr) return;
  const uint32_t slot = *found;
  unwatch(session, slot);
  FetchPartition& item = session.items[slot];
  const auto name = session.names_.find(item.name);
  // The slot stays in the dirty list until the next fetch removes it.
  const bool listed = item.dirty;
  item = FetchPartition();
  item.used = false;
  item.dirty = listed;
  session.slots_.erase(key);
  if (--name->second == 0) {
    session.memory_.release(kSessionNameSize + name->first.size());
    session.names_.erase(name);
  }
  session.free_.push_back(slot);
  --partition_count_;
}

void FetchSessions::watch(FetchSession& session, FetchPartition& item, LogNumber log) {
  if (item.log == log) return;
  const auto slot = static_cast<uint32_t>(&item - session.items.data());
  unwatch(session, slot);
  item.log = log;
  if (log != LogNumber(0)) watchers_[log].push_back({.session = session.id, .item = slot});
}

void FetchSessions::unwatch(const FetchSession& session, uint32_t slot) {
  const LogNumber log = session.items[slot].log;
  std::vector<Watcher>* watchers = watchers_.find(log);
  if (log == LogNumber(0) || watchers == nullptr) return;
  std::erase_if(*watchers,
                [&](const Watcher& watcher) { return watcher.session == session.id && watcher.item == slot; });
  if (watchers->empty()) watchers_.erase(log);
}

void FetchSessions::on_log_advanced(LogNumber log) {
  const std::vector<Watcher>* watchers = watchers_.find(log);
  if (watchers == nullptr) return;
  std::vector<DelayedId> waking = std::exchange(waking_, {});
  waking.clear();
  for (const Watcher& watcher : *watchers) {
    FetchSession& session = *find(watcher.session);
    session.mark_dirty(watcher.item);
    if (session.parked.value() == 0) continue;
    session.advanced.push_back(watcher.item);
    waking.push_back(session.parked);
  }
  for (const DelayedId id : waking) purgatory_.wake(id, DelayedOperation::Wake::advanced);
  waking_ = std::move(waking);
}

// A waiting fetch looks for its missing partitions again, and watches their logs if they exist now. Other sessions need
// no wake-up, because a missing partition has an error and so stays dirty for their next fetch.
void FetchSessions::partitions_added() {
  std::vector<DelayedId> waking;
  for (const auto& [id, session] : sessions_) {
    if (session->parked.value() == 0) continue;
    const size_t advanced = session->advanced.size();
    for (const uint32_t slot : session->dirty_) {
      const FetchPartition& item = session->items[slot];
      if (item.used && item.log == LogNumber(0)) session->advanced.push_back(slot);
    }
    if (session->advanced.size() > advanced) waking.push_back(session->parked);
  }
  for (const DelayedId id : waking) purgatory_.wake(id, DelayedOperation::Wake::advanced);
}

}  // namespace ottla
