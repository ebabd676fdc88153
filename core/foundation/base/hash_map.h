// Hash containers that cannot be iterated. The order of a hash table depends on the hash, the library and the history,
// so a decision that follows it cannot be replayed. These containers look up, insert and erase; ask for sorted keys if
// you need all of them. Keys that are pointers can be looked up but not listed.
//
// The hash has a secret, so a client may choose the keys.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/foundation/base/keyed_hash.h"

namespace ottla {

// Sorting pointers, plain or smart, would sort addresses, which differ from run to run.
template <class K>
inline constexpr bool kOrderedByAddress = std::is_pointer_v<K> || requires(const K& key) {
  key.get();
  *key;
};

template <class K, class V, class Hash = KeyedHash>
class HashMap {
 public:
  // Pointers to values stay valid until their key is erased.
  [[nodiscard]] V* find(const K& key) {
    const auto it = table_.find(key);
    return it == table_.end() ? nullptr : &it->second;
  }
  [[nodiscard]] const V* find(const K& key) const {
    const auto it = table_.find(key);
    return it == table_.end() ? nullptr : &it->second;
  }
  [[nodiscard]] bool contains(const K& key) const { return table_.find(key) != table_.end(); }

  // The value of `key`, made from `arguments` if there was none; and whether it was made.
  template <class... Arguments>
  std::pair<V*, bool> try_emplace(const K& key, Arguments&&... arguments) {
    const auto [it, inserted] = table_.try_emplace(key, std::forward<Arguments>(arguments)...);
    return {&it->second, inserted};
  }
  V& operator[](const K& key) { return table_[key]; }
  bool erase(const K& key) { return table_.erase(key) != 0; }
  void clear() { table_.clear(); }
  void reserve(size_t count) { table_.reserve(count); }

  [[nodiscard]] size_t size() const { return table_.size(); }
  [[nodiscard]] bool empty() const { return table_.empty(); }

  [[nodiscard]] std::vector<K> sorted_keys() const
    requires(!kOrderedByAddress<K>)
  {
    std::vector<K> keys;
    keys.reserve(table_.size());
    for (const auto& [key, value] : table_) keys.push_back(key);
    std::sort(keys.begin(), keys.end());
    return keys;
  }

 private:
  std::unordered_map<K, V, Hash> table_;
};

// For ids that Ottla counts up itself, and looks up for every request. They need no secret.
template <class K, class V>
using CounterMap = HashMap<K, V, std::hash<K>>;

template <class K, class Hash = KeyedHash>
class HashSet {
 public:
  bool insert(const K& key) { return table_.try_emplace(key).second; }
  bool erase(const K& key) { return table_.erase(key); }
  [[nodiscard]] bool contains(const K& key) const { return table_.contains(key); }
  void clear() { table_.clear(); }
  [[nodiscard]] size_t size() const { return table_.size(); }
  [[nodiscard]] bool empty() const { return table_.empty(); }
  [[nodiscard]] std::vector<K> sorted_keys() const
    requires(!kOrderedByAddress<K>)
  {
    return table_.sorted_keys();
  }

 private:
  struct Nothing {};
  HashMap<K, Nothing, Hash> table_;
};

}  // namespace ottla
