// The bytes of one simulated file. They exist twice: in the cache, which processes see, and on the medium, which
// survives a power cut. Bugs in storage code come from the difference between the two.
//
// A page may be in the cache, and may be dirty. A clean page need not equal the medium: after a failed sync the page is
// clean although the medium never got it, and after a bit flip the medium is wrong and the cache is right. Cache and
// medium share the memory of a page until one of them changes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/prng.h"

namespace ottla::sim {

inline constexpr size_t kPageSize = 4096;
inline constexpr size_t kSectorSize = 512;  // most devices write a sector whole, but none guarantees it
static_assert(kPageSize % kSectorSize == 0);

// How a crash treats unsynced data. It is drawn for each crash: sometimes all is lost, sometimes nothing, mostly some.
// (With a coin for each page the first two would hardly ever happen, and they catch the most common bugs.)
struct CrashProbabilities {
  uint32_t keep_per_mille = 0;  // how often a dirty page, a new size or a change of name survives
  uint32_t tear_per_mille = 0;  // how often a dirty page is torn (at or within a sector), or a size is in between

  static CrashProbabilities draw(Prng& prng);
};

// Names, pages and sizes are treated independently: a crash may keep one kind and lose another.
struct CrashProfile {
  CrashProbabilities names;
  CrashProbabilities pages;
  CrashProbabilities sizes;

  static CrashProfile draw(Prng& prng);
};

// Counts what a crash did, so that tests can see whether it did enough.
struct CrashReport {
  uint64_t pages_kept = 0;
  uint64_t pages_lost = 0;
  uint64_t pages_torn = 0;
  uint64_t sizes_kept = 0;
  uint64_t sizes_lost = 0;
  uint64_t sizes_between = 0;
  uint64_t names_kept = 0;
  uint64_t names_lost = 0;
};

class SimPages {
 public:
  [[nodiscard]] int64_t size() const { return size_; }
  [[nodiscard]] bool dirty() const;

  // Reads bytes below size(), and brings their pages into the cache.
  void read(int64_t position, std::span<uint8_t> out);
  // Like read(), but the cache stays as it is.
  void peek(int64_t position, std::span<uint8_t> out) const;
  [[nodiscard]] bool in_cache(int64_t position, size_t size) const;

  void write(int64_t position, BytesView bytes);  // position <= size()
  void truncate(int64_t size);                    // size <= size()

  // Writes all dirty pages and the size to the medium.
  void sync();
  // Writes some dirty pages, and perhaps the size, to the medium. The system does so in the background; therefore a
  // crash can leave a version of a page that was neither the first nor the last.
  void write_back_some(Prng& prng);
  // Writes only some dirty pages to the medium, but marks all as clean: the others are never written. The cache keeps
  // them (as with ext4) or drops them (as with XFS and Btrfs).
  void fail_sync(Prng& prng);
  // Drops all clean pages from the cache, so that the next read gets the medium's bytes.
  void drop_cache();

  // A power cut. Cache and medium are equal afterwards.
  void crash(const CrashProfile& profile, Prng& prng, CrashReport& report);

  // Damage on the medium. Return false if the medium has no such byte.
  bool flip_bit(int64_t position, unsigned bit);
  bool zero_page(int64_t position);

 private:
  using PageBytes = std::array<uint8_t, kPageSize>;
  using PagePtr = std::shared_ptr<PageBytes>;  // null means all zeros
  struct Page {
    PagePtr cached;
    PagePtr medium;
    bool in_cache = false;
    bool dirty = false;
  };

  static size_t pages_for(int64_t size) { return (static_cast<size_t>(size) + kPageSize - 1) / kPageSize; }
  static PageBytes& make_writable(PagePtr& page);  // makes the page's memory its own, so that it can be changed
  static void zero_from(PagePtr& page, size_t from);
  static void load(Page& page);
  void crash_page(Page& page, CrashProbabilities probabilities, Prng& prng, CrashReport& report);
  int64_t draw_size(CrashProbabilities probabilities, Prng& prng, CrashReport& report) const;

  std::vector<Page> pages_;
  int64_t size_ = 0;
  int64_t medium_size_ = 0;
  int64_t smallest_size_ = 0;  // the smallest since the medium last had the current size; no crash leaves less
};

}  // namespace ottla::sim
