// The newest offset of each key in a part of a log. Compaction drops the records that are older.
//
// A key is remembered by its 128-bit hash and takes 24 bytes whatever its size, so that the memory is known. The hash
// has a secret (SipHash-2-4). Otherwise a client could make two keys collide, and one record would delete another's
// value.
//
// Memory grows with the number of keys, up to a bound. A full map takes no new key: the part of the log that it covers
// ends there, and another pass covers the next part.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/keyed_hash.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/limits/cleanup.h"

namespace ottla {

class OffsetMap {
 public:
  explicit OffsetMap(const HashSecret& secret, size_t size_max = limits::kCleanerMapSizeMax);

  // Stores a key's newest offset. The offsets of a key must rise from call to call. Returns false, and changes nothing,
  // if the key is new and the map is full.
  [[nodiscard]] bool put(BytesView key, Offset offset);
  [[nodiscard]] std::optional<Offset> find(BytesView key) const;
  // Returns the number that is stored for a key, which is 0 for a new one. The caller may change it to any number that
  // is not negative. Returns null if the key is new and the map is full.
  [[nodiscard]] int64_t* find_or_add(const KeyHash& hash);
  [[nodiscard]] KeyHash hash_of(BytesView key) const { return hash_key(key, secret_); }

  [[nodiscard]] size_t count() const { return count_; }
  [[nodiscard]] size_t count_max() const { return count_max_; }
  [[nodiscard]] size_t memory_size() const { return slots_.size() * sizeof(Slot); }
  // Doubles the map's capacity. A pass needs this if the keys of a single batch do not fit, because it could not
  // progress otherwise.
  void raise_capacity();

 private:
  struct Slot {
    KeyHash hash;
    int64_t offset = kEmpty;
  };
  static constexpr int64_t kEmpty = -1;

  [[nodiscard]] size_t slot_of(const KeyHash& hash) const;
  void grow();
  void set_bound(size_t slots_max);

  HashSecret secret_;
  size_t slots_max_ = 0;
  size_t count_max_ = 0;
  size_t count_ = 0;
  std::vector<Slot> slots_;
};

}  // namespace ottla
