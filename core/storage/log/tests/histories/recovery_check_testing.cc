// Checks the log after a restart: no acknowledged batch may be missing, no other batches may be there than those that
// were written, and order and offsets must be the same.
#include <algorithm>

#include "core/storage/log/tests/histories/run_testing.h"

namespace ottla::log_testing {

// Reads the whole log, and adjusts the model to it if the difference is allowed.
bool HistoryRun::adopt(Log& log) {
  const Offset start = log.log_start();
  const Offset end = log.log_end();
  // The log start is durable only with the next frame, so released batches may be back.
  model_.batches.insert(model_.batches.begin(), model_.released.begin(), model_.released.end());
  model_.released.clear();
  Offset needed = kept_end_.value_or(model_.acknowledged);
  if (model_.truncating.has_value()) needed = std::min(needed, model_.min_truncation_end(*model_.truncating));
  if (!check_recovered_offsets(start, end, needed)) return true;
  std::vector<ModelBatch> there;
  const bool restarted = model_.restarting.has_value() && start == *model_.restarting && end == start;
  if (!restarted) {
    const auto stored = read_all(log);
    if (!stored.has_value()) return over();
    auto matched = match(*stored, start, end, needed);
    if (!matched.has_value()) return true;
    there = std::move(*matched);
  }
  // The first segment may also have batches below the log start, which nobody reads.
  const Offset first = there.empty() ? end : there.front().base;
  std::vector<ModelBatch> all;
  for (ModelBatch& batch : model_.batches) {
    if (batch.last < first && batch.base >= log.segments[0].base()) all.push_back(std::move(batch));
  }
  for (ModelBatch& batch : there) all.push_back(std::move(batch));
  const Offset gone_below = model_.batches.empty() ? start : model_.batches.front().base;
  if (log.segments[0].base() > gone_below) model_.forget_below(log.segments[0].base());
  model_.released.clear();
  model_.batches = std::move(all);
  model_.indeterminate.clear();
  model_.log_start = start;
  model_.log_end = end;
  model_.truncating.reset();
  model_.restarting.reset();
  // If a crash interrupted a restart above the log end, fewer batches than were committed may be left, or none.
  for (Offset* below : {&model_.acknowledged, &model_.compacted_below, &model_.committed})
    *below = std::min(*below, end);
  model_.rebuild_producers();
  ++changes_;
  (void)compare_all(log);
  return true;
}

bool HistoryRun::check_recovered_offsets(Offset start, Offset end, Offset needed) {
  if (start > end) {
    violate("the log start is above the log end");
    return false;
  }
  // A full truncation has happened or not. Nothing lies in between.
  if (model_.restarting == start && start == end) return true;
  if (start < model_.durable_log_start) {
    violate("the log start has fallen from " + number(model_.durable_log_start) + " to " + number(start));
    return false;
  }
  if (end < needed) {
    violate((kept_end_.has_value() ? "written below " : "acknowledged below ") + number(needed) +
            ", there is only what is below " + number(end));
    return false;
  }
  if (start > std::max(model_.log_start, model_.highest_log_start) && directory_durable_) {
    violate("the log starts at " + number(start) + ", above where it was raised to");
    return false;
  }
  return true;
}

std::optional<std::vector<std::string>> HistoryRun::read_all(Log& log) {
  std::vector<std::string> all;
  const Offset end = log.log_end();
  for (Offset at = log.log_start(); at < end;) {
    const auto read = read_warm(log, {.offset = at, .end = end, .size_max = 1 << 20});
    if (over() || !disk_.has_power()) return std::nullopt;
    if (!read.has_value()) {
      violate("the log cannot be read at " + number(at));
      return std::nullopt;
    }
    if (read->records.size == 0) break;
    std::string bytes(static_cast<size_t>(read->records.size), '\0');
    if (!read_exactly(*read->records.file, read->records.position,
                      {reinterpret_cast<uint8_t*>(bytes.data()), bytes.size()})
             .ok()) {
      violate("a batch that was read is not in the file");
      return std::nullopt;
    }
    for (BytesView rest = BytesView::of(bytes); !rest.empty();) {
      const auto batch = BatchView::first_of(rest);
      if (!batch.ok()) {
        violate("read no row of batches at " + number(at));
        return std::nullopt;
      }
      all.emplace_back(batch->bytes().text());
      at = batch->next_offset();
      rest = rest.from(batch->size());
    }
  }
  return all;
}

std::optional<std::vector<ModelBatch>> HistoryRun::match(const std::vector<std::string>& stored, Offset start,
                                                         Offset end, Offset needed) {
  CompactionOracle is_removable(model_, settings_, now());
  std::vector<ModelBatch> there;
  std::vector<size_t> left;
  // Passes over the model's batches that are missing below `base`, if they may be.
  const auto skip = [&](Offset base, bool may_miss_unneeded) {
    const ModelBatch* between = model_.first_from(there.empty() ? start : there.back().last + 1, end);
    for (; between != nullptr && between->base < base; between = model_.first_from(between->last + 1, end)) {
      if (is_removable(*between)) {
        there.push_back(*between);
        there.back().gone = true;
      } else if (!may_miss_unneeded || between->last < needed) {
        violate("a batch is missing at " + number(between->base));
        return false;
      }
    }
    return true;
  };
  for (const std::string& bytes : stored) {
    const BatchView batch = BatchView::only(BytesView::of(bytes)).value();
    const Offset base = batch.base_offset();
    const ModelBatch* written = model_.at(base);
    const bool verbatim = written != nullptr && written->bytes == bytes;
    std::string wrong = written == nullptr ? "the batch at " + number(base) + " was never written there" : "";
    if (written != nullptr && !verbatim) wrong = is_removable.compare(*written, batch, left);
    if (!wrong.empty()) {
      const auto failed =
          std::find_if(model_.indeterminate.begin(), model_.indeterminate.end(),
                       [&](const ModelBatch& candidate) { return candidate.base == base && candidate.bytes == bytes; });
      if (failed == model_.indeterminate.end()) {
        violate(wrong);
        return std::nullopt;
      }
      written = &*failed;
    } else if (verbatim) {
      left.clear();
      for (size_t record = 0; record < written->records.size(); ++record) left.push_back(record);
    }
    // A failed append may be back in the place of a batch that was not synced.
    if (!skip(base, !wrong.empty())) return std::nullopt;
    is_removable.there(*written, left);
    there.push_back(*written);
    there.back().gone = false;
  }
  if (!skip(end, false)) return std::nullopt;
  const Offset reached = there.empty() ? start : there.back().last + 1;
  if (reached < end) {
    violate("there is nothing to read at " + number(reached));
    return std::nullopt;
  }
  if (std::string wrong = is_removable.resurrected(); !wrong.empty()) {
    violate(wrong);
    return std::nullopt;
  }
  return there;
}

}  // namespace ottla::log_testing
