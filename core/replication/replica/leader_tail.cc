#include "core/replication/replica/leader_tail.h"

#include <algorithm>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/log.h"

namespace ottla {

namespace {

constexpr size_t kRunOverhead = 128;  // its entry, and the header of its block
constexpr size_t kIdleRunsMax = 4;    // entries that an empty tail keeps
// Smaller runs are joined when they are read. The copy costs less than a write for each at the follower.
constexpr size_t kJoinedRunSizeMax = 16 * limits::kKiB;

}  // namespace

void LeaderTail::add(std::span<const LeaderAppend> appends, std::span<const AppendedBatch> appended) {
  OTTLA_ASSERT(!appends.empty() && appends.size() == appended.size(), appends.size(), appended.size());
  OTTLA_ASSERT(runs_.empty() || runs_.back().end <= appended.front().first_offset, appended.front().first_offset);
  size_t size = 0;
  for (const LeaderAppend& append : appends) size += append.batch.size();
  if (all_.size + size + kRunOverhead > all_.size_max) return;
  all_.size += size + kRunOverhead;
  BytesBuffer bytes(size);
  for (size_t at = 0; at < appends.size(); ++at) {
    const BatchHeader header = LogAppender::stored_header(appends[at], appended[at].first_offset);
    bytes.append(BytesView(header));
    bytes.append(appends[at].batch.view().from(header.size()));
  }
  runs_.push_back({appended.front().first_offset, appended.back().last_offset + 1, bytes.freeze()});
}

std::optional<LeaderTail::Batches> LeaderTail::read(Offset start, size_t size_max) const {
  auto run = std::ranges::upper_bound(runs_, start, {}, &Run::end);
  if (run == runs_.end()) return std::nullopt;
  Batches found{.bytes = run->bytes, .end = run->end};
  if (run->start != start || run->bytes.size() > size_max) {
    size_t position = 0;
    size_t size = 0;
    found.end = start;
    while (position + size < run->bytes.size()) {
      const BatchView batch = BatchView::first_of(run->bytes.view().from(position + size)).value();
      if (batch.base_offset() < start) {
        position += batch.size();
        continue;
      }
      if (batch.base_offset() != found.end || (size > 0 && size + batch.size() > size_max)) break;
      size += batch.size();
      found.end = batch.next_offset();
    }
    if (size == 0) return std::nullopt;
    found.bytes = run->bytes.slice(position, size);
  }

  BytesBuffer joined;
  for (size_t size = found.bytes.size(); size <= kJoinedRunSizeMax || !joined.empty(); size = joined.size()) {
    if (++run == runs_.end() || run->start != found.end) break;
    if (run->bytes.size() > kJoinedRunSizeMax || size + run->bytes.size() > size_max) break;
    if (joined.empty()) joined.append(found.bytes);
    joined.append(run->bytes);
    found.end = run->end;
  }
  if (!joined.empty()) found.bytes = joined.freeze();
  return found;
}

void LeaderTail::drop_below(Offset offset) {
  const auto kept = std::ranges::upper_bound(runs_, offset, {}, &Run::end);
  for (auto run = runs_.begin(); run != kept; ++run) all_.size -= run->bytes.size() + kRunOverhead;
  runs_.erase(runs_.begin(), kept);
  if (runs_.empty() && runs_.capacity() > kIdleRunsMax) runs_ = std::vector<Run>();
}

}  // namespace ottla
