// Maps that keep two versions of their state: the newest one, and the one at the committed end of the log. Records are
// replayed when they are written, so the newest state may depend on records that are later lost. It is then rolled
// back.
//
//   Timeline timeline;
//   TimelineMap<std::string, Value> values(timeline);
//   timeline.advance(Offset(7));            // the following changes come from the record at offset 7
//   values.set("a", Value());
//   values.find("a");                       // newest
//   values.find_committed("a");             // null until ...
//   timeline.commit(Offset(8));
//
// Each change keeps the previous value until its record is committed. Changes by records that are committed already
// keep nothing, so loading costs no more than with a plain map. Offsets must not decrease. A record may change any
// number of keys.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/invariant_check.h"
#include "core/foundation/model/ids.h"
#include "core/replication/state_machine/coordinator_memory.h"
#include "core/replication/state_machine/owned_size.h"

namespace ottla {

class Timeline {
 public:
  Timeline() = default;
  // `memory` is charged for all maps of the timeline, and must outlive it.
  Timeline(CoordinatorMemory& memory, StateKind kind);
  ~Timeline();
  Timeline(const Timeline&) = delete;
  Timeline& operator=(const Timeline&) = delete;

  // Attributes the following changes to the record at this offset.
  void advance(Offset at) {
    OTTLA_ASSERT(at >= current_offset_, at, current_offset_);
    current_offset_ = at;
  }
  // Attributes the following changes to this user. An entry belongs to the first named user who sets it. If the name is
  // empty, the changes are attributed to the owner of the first entry that they change. So a transaction marker acts
  // for the user who committed its offsets.
  void act_for(std::string_view user) {
    user_ = user;
    user_size_max_ = std::max(user_size_max_, user.size());
  }
  [[nodiscard]] const std::string& user() const { return user_; }
  // Returns the length of the longest user name so far.
  [[nodiscard]] size_t user_size_max() const { return user_size_max_; }
  // Records how much memory each user holds at the end of a load.
  void on_loaded();
  // Commits the records below `end`, which can then no longer be rolled back. Before a load, `end` is the end of what
  // will be read.
  void commit(Offset end);
  // Undoes the changes by records at `end` and above. `end` is not below the committed end.
  void roll_back(Offset end);

  [[nodiscard]] Offset committed_end() const { return committed_end_; }
  [[nodiscard]] size_t uncommitted_count() const { return changes_.size(); }
  // The memory of all keys and their newest values.
  [[nodiscard]] size_t newest_size() const { return newest_.size(); }
  // All maps of the timeline must still exist.
  void check_invariants(const InvariantCheck& check) const;

 private:
  template <class K, class V, class Less>
  friend class TimelineMap;

  // The totals that check_invariants() recomputes from the maps.
  struct Recount {
    std::map<std::string_view, size_t> by_owner;
    size_t previous_count = 0;
    size_t previous_size = 0;
  };
  class Store {
   public:
    virtual void recount(const InvariantCheck& check, Recount& sums) const = 0;
    virtual void commit_oldest(void* entry) = 0;
    virtual void undo_newest(void* entry) = 0;

   protected:
    ~Store() = default;
  };
  struct Change {
    Offset at;
    Store* store;
    void* entry;
  };

  using Owner = Holdings::value_type;
  Owner* acting_owner();
  void charge(Owner& owner, size_t size) {
    newest_.charge(size);
    owner.second.size += size;
  }
  // Releases memory that an owner holds, and erases the owner if it has none left.
  void release(Owner& owner, size_t size);

  // Records a change. Returns true if the previous value has to be kept for a rollback.
  bool record_change(Store* store, void* entry) {
    if (current_offset_ < committed_end_) return false;
    changes_.push_back({current_offset_, store, entry});
    return true;
  }

  std::vector<const Store*> stores_;
  Offset current_offset_{0};
  Offset committed_end_{0};
  // The uncommitted changes, oldest first.
  std::deque<Change> changes_;
  CoordinatorMemory* memory_ = nullptr;
  Holdings holdings_;
  std::string user_;
  size_t user_size_max_ = 0;
  MemoryAccount newest_;
  MemoryAccount previous_;
};

template <class K, class V, class Less = std::less<>>
class TimelineMap final : private Timeline::Store {
 public:
  // The timeline outlives its maps. Each key is also charged for `soft_key_count` copies in maps of the soft state.
  explicit TimelineMap(Timeline& timeline, size_t soft_key_count = 0)
      : timeline_(timeline), soft_key_count_(soft_key_count) {
    timeline.stores_.push_back(this);
  }
  TimelineMap(const TimelineMap&) = delete;
  TimelineMap& operator=(const TimelineMap&) = delete;

  // The returned pointers are valid until the key is changed, committed or rolled back.
  template <class Key>
  [[nodiscard]] const V* find(const Key& key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : newest(found->second);
  }
  template <class Key>
  [[nodiscard]] const V* find_committed(const Key& key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : committed(found->second);
  }

  // Only the replay of a record may change a value.
  template <class Key>
  void set(const Key& key, V value) {
    auto found = entries_.find(key);
    if (found == entries_.end()) {
      found = entries_.emplace(K(key), Entry()).first;
      timeline_.charge(*(found->second.owner = timeline_.acting_owner()), size_of_key(found->first));
    } else if (Entry& entry = found->second; entry.owner->first.empty() && !timeline_.user_.empty()) {
      const size_t size = size_of_key(found->first) + owned_size(entry.value);
      timeline_.release(*entry.owner, size);
      timeline_.charge(*(entry.owner = timeline_.acting_owner()), size);
    }
    put(*found, std::move(value));
  }
  template <class Key>
  void erase(const Key& key) {
    const auto found = entries_.find(key);
    if (found != entries_.end() && found->second.value.has_value()) put(*found, std::nullopt);
  }

  // Calls visit(key, value) in key order, beginning with the first key at or after `from`, until it returns false. The
  // map must not change meanwhile.
  template <class Key, class Visit>
  void for_each_from(const Key& from, Visit&& visit) const {
    walk(entries_.lower_bound(from), &newest, visit);
  }
  template <class Key, class Visit>
  void for_each_committed_from(const Key& from, Visit&& visit) const {
    walk(entries_.lower_bound(from), &committed, visit);
  }
  template <class Visit>
  void for_each(Visit&& visit) const {
    walk(entries_.begin(), &newest, visit);
  }
  template <class Visit>
  void for_each_committed(Visit&& visit) const {
    walk(entries_.begin(), &committed, visit);
  }

  // Returns the number of keys in the newest state.
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

 private:
  // The previous values of changes that are not committed, oldest first. Values before `first` are no longer needed.
  struct UndoLog {
    std::vector<std::optional<V>> values;
    size_t first = 0;
  };
  struct Entry {
    std::optional<V> value;
    std::unique_ptr<UndoLog> undo_log;
    Timeline::Owner* owner = nullptr;
  };
  using Entries = std::map<K, Entry, Less>;
  using Node = typename Entries::value_type;

  static const V* pointer(const std::optional<V>& value) { return value.has_value() ? &*value : nullptr; }
  static const V* newest(const Entry& entry) { return pointer(entry.value); }
  static const V* committed(const Entry& entry) {
    return pointer(entry.undo_log == nullptr ? entry.value : entry.undo_log->values[entry.undo_log->first]);
  }

  template <class At, class Which, class Visit>
  void walk(At at, Which which, Visit& visit) const {
    for (; at != entries_.end(); ++at) {
      const V* value = which(at->second);
      if (value != nullptr && !visit(at->first, *value)) return;
    }
  }

  [[nodiscard]] size_t size_of_key(const K& key) const {
    return sizeof(Entry) + (1 + soft_key_count_) * (kTreeNodeOverhead + sizeof(K) + owned_size(key));
  }
  static size_t size_of_previous(const std::optional<V>& value) {
    return sizeof(Timeline::Change) + sizeof(UndoLog) + sizeof(value) + 2 * kAllocationOverhead + owned_size(value);
  }
  void swap_newest(Entry& entry, std::optional<V>& value) {
    size_ += value.has_value() ? 1 : 0;
    size_ -= entry.value.has_value() ? 1 : 0;
    std::swap(entry.value, value);
    // If the new value is smaller, the unsigned difference wraps around, which lowers the charge.
    timeline_.charge(*entry.owner, owned_size(entry.value) - owned_size(value));
  }

  void put(Node& node, std::optional<V> value) {
    Entry& entry = node.second;
    if (timeline_.user_.empty() && !entry.owner->first.empty()) timeline_.user_ = entry.owner->first;
    swap_newest(entry, value);
    if (timeline_.record_change(this, &node)) {
      if (entry.undo_log == nullptr) entry.undo_log = std::make_unique<UndoLog>();
      entry.undo_log->values.push_back(std::move(value));
      timeline_.previous_.charge(size_of_previous(entry.undo_log->values.back()));
      return;
    }
    OTTLA_ASSERT(entry.undo_log == nullptr);
    erase_if_empty(node);
  }

  void recount(const InvariantCheck& check, Timeline::Recount& sums) const override {
    size_t count = 0;
    for (const auto& [key, entry] : entries_) {
      count += entry.value.has_value() ? 1 : 0;
      sums.by_owner[entry.owner->first] += size_of_key(key) + owned_size(entry.value);
      check(entry.value.has_value() || entry.undo_log != nullptr, "a key must be gone once its removal is committed");
      if (entry.undo_log == nullptr) continue;
      for (size_t at = entry.undo_log->first; at < entry.undo_log->values.size(); ++at) {
        ++sums.previous_count;
        sums.previous_size += size_of_previous(entry.undo_log->values[at]);
      }
    }
    check(count == size_, "the size of a map must be the number of its values");
  }
  void commit_oldest(void* entry) override {
    Node& node = *static_cast<Node*>(entry);
    UndoLog& undo_log = *node.second.undo_log;
    timeline_.previous_.release(size_of_previous(undo_log.values[undo_log.first]));
    undo_log.values[undo_log.first].reset();
    if (++undo_log.first == undo_log.values.size()) {
      node.second.undo_log.reset();
    } else if (2 * undo_log.first >= undo_log.values.size()) {
      // A busy key always has an uncommitted change, so its undo log never empties and must be trimmed.
      const auto unneeded = static_cast<ptrdiff_t>(std::exchange(undo_log.first, 0));
      undo_log.values.erase(undo_log.values.begin(), undo_log.values.begin() + unneeded);
    }
    erase_if_empty(node);
  }
  void undo_newest(void* entry) override {
    Node& node = *static_cast<Node*>(entry);
    UndoLog& undo_log = *node.second.undo_log;
    timeline_.previous_.release(size_of_previous(undo_log.values.back()));
    swap_newest(node.second, undo_log.values.back());
    undo_log.values.pop_back();
    if (undo_log.first == undo_log.values.size()) node.second.undo_log.reset();
    erase_if_empty(node);
  }
  void erase_if_empty(const Node& node) {
    if (node.second.value.has_value() || node.second.undo_log != nullptr) return;
    timeline_.release(*node.second.owner, size_of_key(node.first));
    entries_.erase(entries_.find(node.first));
  }

  Timeline& timeline_;
  size_t soft_key_count_;
  Entries entries_;
  size_t size_ = 0;
};

}  // namespace ottla
