// A model of the journal's rules (log_durability.cc, log_loader.cc) for one persisted log, explored in every order.
//
// A batch has one offset and fills one page. Its content is a version number, which counts the appends at its offset.
// The journal is three manifests: the durable one, the one after the frame in flight, and the one in memory. The model
// leaves out compaction, imports, the side file and damage to the medium, and it runs none of the real code.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <tuple>
#include <utility>

#include "core/foundation/base/tests/explore_testing.h"

namespace ottla::journal_model {

using Number = uint8_t;  // every field has one byte, so a state has no padding
using Bases = uint8_t;   // a set of segments, with a bit for each base offset
constexpr int kOffsets = 3;
using Versions = std::array<Number, kOffsets>;  // by offset; 0: no batch

constexpr Bases only(int base) { return static_cast<Bases>(1 << base); }
constexpr Bases below(int base) { return static_cast<Bases>(only(base) - 1); }
constexpr int first(Bases bases) { return std::countr_zero(bases); }
constexpr int last(Bases bases) { return static_cast<int>(std::bit_width(bases)) - 1; }
constexpr Bases rest(Bases bases) { return static_cast<Bases>(bases & (bases - 1)); }  // all but the first
constexpr int base_of(Bases bases, int offset) { return last(bases & below(offset + 1)); }

// How often each thing may still happen.
struct Budget {
  Number appends = 2, rolls = 0, truncations = 0, raises = 0, checkpoints = 0, failures = 0, kills = 0, power_cuts = 1;
};
struct SegmentFile {
  bool has_name, has_durable_name;
  Versions cache, disk;
  std::array<bool, kOffsets> is_dirty;  // after a failed write-back a page is clean and differs from the disk
};
struct Copy {
  Number version, base, journal_file;
};
struct Manifest {
  Bases segments;
  Number start, end;
  bool has_intent;
  bool is_checkpointed;  // the new journal file has this manifest whole, and no copy is in the old one
  Versions listed;       // stands for the checksums
  std::array<Copy, kOffsets> copies;
};
enum Phase : Number { kReady, kLoading, kOffline, kDamaged };
enum Awaited : Number { kNoFrame, kFrameInFlight, kNextFrame };
// What a kill takes away.
struct Memory {
  Manifest manifest;
  Phase phase;
  Awaited awaited;
  Bases segments, dirty, errors;  // `errors`: open files with a failed write-back to report
  Number end;
  Versions batches;
  Bases syncing, sync_segments;  // the files that the running sync covers, and the segments when it began
  Number sync_end;
  bool needs_redo, is_redo_written, needs_load, is_recovery, rewrites, truncates;
  Number truncate_to;
};
struct State {
  Budget left;
  std::array<SegmentFile, kOffsets + 1> files;  // by base
  Manifest durable, frame;                      // `frame.segments` is empty if no frame is in flight
  Number journal_file;                          // 0: the old one
  bool is_old_file_freed;
  Memory log;
  // What clients have been told. The versions up to `truncated` must not return.
  Versions appended, acknowledged, truncated;
  Number acknowledged_start;
};
static_assert(std::has_unique_object_representations_v<State>);

enum class Rules {
  implemented,
  // Each of these breaks one rule.
  acknowledges_early,
  acknowledges_start_early,
  changes_before_intent,
  appends_before_done,
  done_before_sync,
  keeps_copies,
  truncates_unsynced,
  frees_needed_file,
  frees_before_checkpoint,
  ignores_failure,
  skips_redo,
  trusts_cached_tail,
  syncs_no_names,
  unlinks_early,
  adopts_unsynced,
  trusts_last_frame,
};

template <class Emit>
class Steps {
 public:
  Steps(Rules rules, const State& from, Emit& emit) : rules_(rules), from_(from), emit_(emit) {}

  void run() {
    if (from_.log.phase == kReady) serve();
    if (from_.log.phase == kLoading && from_.log.syncing == 0) load();
    step_if(from_.log.syncing != 0, "the log's sync ends", [&] { end_sync(); });
    journal();
    faults();
  }

 private:
  // The helpers below change `s_`, which each step begins as a copy of `from_`.
  void step(const char* what, auto change) {
    s_ = from_;
    change();
    emit_(what, s_);
  }
  void step_if(bool is_possible, const char* what, auto change) {
    if (is_possible) step(what, change);
  }
  [[nodiscard]] bool is(Rules rules) const { return rules_ == rules; }

  // --- Files
  void create(int base) { s_.files[base] = {true, s_.files[base].has_durable_name, {}, {}, {}}; }
  void write(int base, int offset, Number version) {
    s_.files[base].cache[offset] = version;
    s_.files[base].is_dirty[offset] = true;
  }
  void sync(Bases bases, int end = kOffsets) {
    for (; bases != 0; bases = rest(bases)) {
      SegmentFile& file = s_.files[first(bases)];
      for (int at = 0; at < end; ++at) {
        if (std::exchange(file.is_dirty[at], false)) file.disk[at] = file.cache[at];
      }
    }
  }
  void sync_names(Bases bases = below(kOffsets + 1)) {
    for (; bases != 0; bases = rest(bases)) {
      SegmentFile& file = s_.files[first(bases)];
      file.has_durable_name = file.has_name;
      if (!file.has_name) file = {};
    }
  }
  static Bases names(const State& state) {
    Bases bases = 0;
    for (int base = 0; base <= kOffsets; ++base) bases |= state.files[base].has_name ? only(base) : Bases{};
    return bases;
  }

  // --- Appends, retention and the log's own sync
  void append(int offset) {
    write(last(log_.segments), offset, log_.batches[offset]);
    log_.dirty |= only(last(log_.segments));
  }
  void list(Bases segments, int end) {
    manifest_.segments |= static_cast<Bases>(segments & ~below(first(manifest_.segments)));
    for (; manifest_.end < end; ++manifest_.end) manifest_.listed[manifest_.end] = log_.batches[manifest_.end];
  }
  void acknowledge(int end, Number start) {
    for (int at = manifest_.start; at < end; ++at) {
      if (s_.acknowledged[at] == 0) s_.acknowledged[at] = log_.batches[at];
    }
    s_.acknowledged_start = std::max(s_.acknowledged_start, start);
  }
  void serve() {
    const Memory& log = from_.log;
    const int start = log.manifest.start;
    step_if(from_.left.appends > 0 && log.end < kOffsets, "append", [&] {
      --s_.left.appends;
      log_.batches[log.end] = ++s_.appended[log.end];
      append(log_.end++);
    });
    step_if(from_.left.rolls > 0 && last(log.segments) < log.end, "roll", [&] {
      --s_.left.rolls;
      create(log.end);
      log_.segments |= only(log.end);
      log_.dirty |= only(log.end);
    });
    step_if(log.manifest.end < log.end && from_.frame.segments == 0, "copy batches and write a frame", [&] {
      for (int at = log.manifest.end; at < log.end; ++at)
        manifest_.copies[at] = {log.batches[at], static_cast<Number>(base_of(log.segments, at)), s_.journal_file};
      list(log.segments, log.end);
      log_.awaited = kFrameInFlight;
      s_.frame = manifest_;
      if (is(Rules::acknowledges_early)) acknowledge(log.end, 0);
    });
    step_if(log.dirty != 0 && log.syncing == 0, "the log's sync begins", [&] {
      log_.syncing = std::exchange(log_.dirty, 0);
      log_.sync_segments = log.segments;
      log_.sync_end = log.end;
    });
    for (int to = start; to < log.end && from_.left.truncations > 0; ++to)
      step("ask for a truncation", [&] {
        --s_.left.truncations;
        log_.phase = kLoading;
        log_.needs_load = log_.truncates = true;
        log_.truncate_to = static_cast<Number>(to);
        std::fill(s_.acknowledged.begin() + to, s_.acknowledged.end(), 0);
      });
    for (int to = start + 1; to <= log.end && from_.left.raises > 0; ++to)
      step("raise the log start", [&] {
        --s_.left.raises;
        manifest_.start = static_cast<Number>(to);
        log_.awaited = kNextFrame;
        if (is(Rules::acknowledges_start_early)) acknowledge(0, manifest_.start);
      });
    const Bases oldest = only(first(log.segments));
    const int next = first(log.segments & ~oldest);
    step_if(next <= start && next <= log.manifest.end && (log.syncing & oldest) == 0, "release a segment", [&] {
      log_.segments &= ~oldest;
      log_.dirty &= ~oldest;
      manifest_.segments = (manifest_.segments & ~oldest) | only(next);
      for (int at = 0; at < next; ++at) manifest_.listed[at] = 0, manifest_.copies[at] = {};
      log_.awaited = kNextFrame;
    });
    const Manifest& releasing = is(Rules::unlinks_early) ? log.manifest : from_.durable;
    const Bases released = names(from_) & below(first(releasing.segments));
    step_if(released != 0, "unlink a released segment", [&] { s_.files[first(released)].has_name = false; });
  }
  void end_sync() {
    const Bases files = std::exchange(log_.syncing, 0);
    const Bases segments = std::exchange(log_.sync_segments, 0);
    const int end = std::exchange(log_.sync_end, 0);
    if ((log_.errors & files) != 0 && !is(Rules::ignores_failure)) {
      log_.phase = kLoading;
      log_.needs_load = log_.rewrites = true;
      log_.needs_redo = !is(Rules::skips_redo);
      return;
    }
    sync(files, end);
    if (!is(Rules::syncs_no_names)) sync_names(files);
    if (log_.phase != kReady) return;  // a truncation has waited for this sync, and drops its result
    list(segments, end);
    std::fill_n(manifest_.copies.begin(), end, Copy{});
    // The answer does not wait for the `synced` record, because recovery adopts these batches.
    if (log_.awaited == kNoFrame) return acknowledge(end, 0);
    log_.awaited = kNextFrame;
  }

  // --- Frames and checkpoints
  void journal() {
    const Manifest& manifest = from_.log.manifest;
    const bool is_idle = from_.frame.segments == 0;
    const bool has_records = std::memcmp(&manifest, &from_.durable, sizeof manifest) != 0;
    step_if(is_idle && (has_records || from_.log.awaited != kNoFrame), "write a frame", [&] {
      s_.frame = manifest;
      if (log_.awaited == kNextFrame) log_.awaited = kFrameInFlight;
    });
    step_if(!is_idle, "the frame is durable", [&] {
      s_.durable = std::exchange(s_.frame, {});
      if (log_.awaited != kFrameInFlight) return;
      log_.awaited = kNoFrame;
      if (log_.phase == kReady) acknowledge(std::min(s_.durable.end, log_.end), s_.durable.start);
    });
    step_if(is_idle && from_.left.checkpoints > 0, "begin a new journal file", [&] {
      --s_.left.checkpoints;
      s_.journal_file = 1;
    });
    // A checkpoint whose manifest has a copy in the old file keeps that file, so it changes nothing in this model.
    const auto is_old = [](const Copy& copy) { return copy.version != 0 && copy.journal_file == 0; };
    const bool needs_old = std::ranges::any_of(manifest.copies, is_old) && !is(Rules::frees_needed_file);
    step_if(from_.journal_file == 1 && !manifest.is_checkpointed && !needs_old, "append the checkpoint",
            [&] { manifest_.is_checkpointed = true; });
    step_if((is(Rules::frees_before_checkpoint) ? manifest : from_.durable).is_checkpointed && !from_.is_old_file_freed,
            "free the old journal file", [&] { s_.is_old_file_freed = true; });
  }

  // --- Loads, in the order of load_steps.h
  void load() {
    const Memory& log = from_.log;
    const Manifest& manifest = log.manifest;
    if (log.awaited != kNoFrame && !(manifest.has_intent && is(Rules::changes_before_intent))) return;
    if (log.needs_redo) return step(log.is_redo_written ? "sync the redo" : "redo the copies", [&] { redo(); });
    if (manifest.has_intent) return step("carry out a step of the intent", [&] { change_files(); });
    if (!log.needs_load) return step("finish the load", [&] { finish_load(); });
    if (log.is_recovery) return step("verify the listed batches and adopt the tail", [&] { recover(); });
    step("announce a truncation to a new file", [&] { prepare_truncation(true); });
    step_if(!log.rewrites, "announce a truncation in place", [&] { prepare_truncation(false); });
  }
  void redo() {
    Bases files = 0;
    for (int at = 0; at < kOffsets; ++at) {
      const Copy copy = manifest_.copies[at];
      if (copy.version == 0 || (copy.journal_file == 0 && s_.is_old_file_freed)) continue;
      files |= only(copy.base);
      if (log_.is_redo_written) continue;
      if (!s_.files[copy.base].has_name && at == copy.base) create(copy.base);
      write(copy.base, at, copy.version);
    }
    if (!log_.is_redo_written) log_.errors = 0;  // the job opens the files anew
    log_.is_redo_written = !log_.is_redo_written && files != 0;
    if (log_.is_redo_written) return;
    if ((log_.errors & files) != 0) return void(log_.phase = kOffline);
    sync(files);
    sync_names(files);
    manifest_.copies = {};
    log_.needs_redo = false;
  }
  void announce(Bases segments, int end) {
    manifest_.segments = segments;
    manifest_.end = static_cast<Number>(end);
    std::fill(manifest_.listed.begin() + end, manifest_.listed.end(), 0);
    if (!is(Rules::keeps_copies)) manifest_.copies = {};
    manifest_.has_intent = true;
    log_.awaited = kNextFrame;
  }
  void prepare_truncation(bool to_new_file) {
    log_.needs_load = false;
    const int end = log_.rewrites ? manifest_.end : log_.truncate_to;
    if (!log_.rewrites) {
      if ((log_.errors & log_.segments) != 0) return void(log_.phase = kOffline);
      if (!is(Rules::truncates_unsynced)) sync(log_.segments);
      list(log_.segments, log_.end);
    }
    sync_names();
    const Bases kept = (manifest_.segments & below(end)) | only(first(manifest_.segments));
    announce(kept | (to_new_file ? only(end) : 0), end);
  }
  void change_files() {
    if (const Bases unlisted = names(s_) & ~manifest_.segments; unlisted != 0)
      return void(s_.files[last(unlisted)].has_name = false);
    const int base = last(manifest_.segments);
    if (base == manifest_.end && !s_.files[base].has_name) return create(base);
    for (int at = kOffsets - 1; at >= manifest_.end; --at) {
      if (s_.files[base].cache[at] != 0) return write(base, at, 0);
    }
    if (!is(Rules::done_before_sync)) {
      if (!is(Rules::truncates_unsynced)) sync(only(base));
      sync_names();
    }
    manifest_.has_intent = false;
    if (!is(Rules::appends_before_done)) log_.awaited = kNextFrame;
  }
  void recover() {
    log_.needs_load = false;
    Bases segments = manifest_.segments;
    // A missing segment below the log start is no damage.
    while (first(rest(segments)) <= manifest_.start && !s_.files[first(segments)].has_name) segments = rest(segments);
    for (int at = first(segments); at < manifest_.end; ++at) {
      const SegmentFile& file = s_.files[base_of(segments, at)];
      if (!file.has_name || file.cache[at] != manifest_.listed[at]) return void(log_.phase = kDamaged);
    }
    int base = last(segments);
    int end = manifest_.end;
    if (!s_.files[base].has_name) create(base);
    Bases later = names(s_) & ~below(std::max(base + 1, end));
    for (;; base = end, segments |= only(end), later = rest(later)) {
      for (; end < std::min(first(later), kOffsets) && s_.files[base].cache[end] != 0; ++end) {
        manifest_.listed[end] = s_.files[base].cache[end];
        if (!is(Rules::trusts_cached_tail)) write(base, end, manifest_.listed[end]);
      }
      if (!is(Rules::adopts_unsynced)) sync(only(base));
      if (end != first(later)) break;
    }
    for (int at = 0; at < first(segments); ++at) s_.files[at].has_name = false;
    sync_names();
    const Versions& pages = s_.files[base].cache;
    if (later != 0 || std::count(pages.begin() + end, pages.end(), 0) < kOffsets - end) return announce(segments, end);
    if (segments != manifest_.segments || end != manifest_.end) log_.awaited = kNextFrame;
    manifest_.segments = segments;
    manifest_.end = static_cast<Number>(end);
  }
  void finish_load() {
    const Memory plan = log_;
    log_ = {};
    manifest_ = plan.manifest;
    log_.awaited = plan.awaited;
    log_.segments = manifest_.segments;
    log_.end = plan.rewrites ? plan.end : manifest_.end;
    log_.batches = plan.rewrites ? plan.batches : manifest_.listed;
    for (int at = manifest_.end; at < log_.end; ++at) append(at);
    if (log_.end < manifest_.start) {
      log_.phase = kLoading;
      manifest_.listed = {};
      return announce(only(manifest_.start), manifest_.start);
    }
    if (plan.truncates && plan.rewrites) {
      log_.phase = kLoading;
      log_.needs_load = log_.truncates = true;
      log_.truncate_to = plan.truncate_to;
      return;
    }
    for (int at = plan.truncate_to; plan.truncates && at < kOffsets; ++at) s_.truncated[at] = s_.appended[at];
    acknowledge(manifest_.end, manifest_.start);
  }

  // --- Faults
  void restart() {
    log_ = {};
    // Recovery syncs a last frame that it finds in the page cache, before it does anything else.
    manifest_ = s_.frame.segments != 0 ? s_.frame : s_.durable;
    if (s_.frame.segments != 0 && !is(Rules::trusts_last_frame)) log_.awaited = kFrameInFlight;
    log_.phase = s_.is_old_file_freed && !manifest_.is_checkpointed ? kDamaged : kLoading;
    log_.needs_load = log_.is_recovery = true;
    log_.needs_redo = std::ranges::any_of(manifest_.copies, &Copy::version);
  }
  // Each bit of `survivors` decides one unsynced frame, name or page. Returns how many there are.
  int cut_power(unsigned survivors) {
    int count = 0;
    const auto survives = [&] { return (survivors >> count++ & 1) != 0; };
    if (s_.frame.segments != 0 && survives()) s_.durable = s_.frame;
    s_.frame = {};
    for (SegmentFile& file : s_.files) {
      if (file.has_name != file.has_durable_name && survives()) file.has_durable_name = file.has_name;
      for (int at = 0; at < kOffsets; ++at) {
        if (file.is_dirty[at] && file.cache[at] != file.disk[at] && survives()) file.disk[at] = file.cache[at];
      }
      file = file.has_durable_name ? SegmentFile{true, true, file.disk, file.disk, {}} : SegmentFile{};
    }
    --s_.left.power_cuts;
    restart();
    return count;
  }
  void faults() {
    for (unsigned survivors = 0, count = 0; from_.left.power_cuts > 0 && survivors < 1U << count; ++survivors)
      step("power cut", [&] { count = static_cast<unsigned>(cut_power(survivors)); });
    for (int is_written = 0; from_.left.kills > 0 && is_written <= (from_.frame.segments != 0); ++is_written) {
      step("kill", [&] {
        --s_.left.kills;
        if (is_written == 0) s_.frame = {};
        restart();
      });
    }
    for (int base = 0; base < kOffsets && from_.left.failures > 0; ++base) {
      for (int at = base; at < kOffsets; ++at) {
        step_if(from_.files[base].is_dirty[at] && from_.files[base].cache[at] != 0, "a write-back fails", [&] {
          --s_.left.failures;
          s_.files[base].is_dirty[at] = false;
          log_.errors |= only(base);
        });
      }
    }
  }

  const Rules rules_;
  const State& from_;
  Emit& emit_;
  State s_{};
  Memory& log_ = s_.log;
  Manifest& manifest_ = log_.manifest;
};

const char* broken(const State& state) {
  const Memory& log = state.log;
  if (log.phase == kDamaged) return "recovery reports damage";
  if (log.phase != kReady) return nullptr;
  if (log.manifest.start < state.acknowledged_start) return "an acknowledged log start has fallen";
  for (int at = log.manifest.start; at < kOffsets; ++at) {
    const Number found = at < log.end ? state.files[base_of(log.segments, at)].cache[at] : 0;
    if (state.acknowledged[at] != 0 && found != state.acknowledged[at]) return "an acknowledged batch is lost";
    if (found != 0 && found <= state.truncated[at]) return "a truncated batch has returned";
  }
  return nullptr;
}

explore_testing::SearchResult search(const char* name, Rules rules, Budget budget) {
  State start{};
  start.left = budget;
  start.files[0].has_name = start.files[0].has_durable_name = true;
  start.durable.segments = start.log.manifest.segments = start.log.segments = only(0);
  const auto steps = [&](const State& state, auto emit) { Steps<decltype(emit)>(rules, state, emit).run(); };
  auto found = explore_testing::explore(start, steps, broken, 1'000'000);
  if (rules != Rules::implemented) found.trace.clear();
  std::fputs(explore_testing::describe(name, found).c_str(), stdout);
  return found;
}

TEST(JournalModel, invariants_hold) {
  const std::pair<const char*, Budget> scenarios[] = {
      {"crashes in recovery", {.appends = 3, .rolls = 1, .kills = 1, .power_cuts = 2}},
      {"truncation", {.appends = 3, .rolls = 1, .truncations = 1, .kills = 1}},
      {"retention", {.rolls = 1, .truncations = 1, .raises = 1, .kills = 1}},
      {"checkpoint", {.rolls = 1, .truncations = 1, .checkpoints = 1, .kills = 1}},
      {"failed write-back", {.rolls = 1, .truncations = 1, .raises = 1, .failures = 1}},
      {"failed write-back, kill", {.rolls = 1, .truncations = 1, .failures = 1, .kills = 1}},
      {"failed write-back, checkpoint", {.checkpoints = 1, .failures = 2}},
  };
  for (const auto& [name, budget] : scenarios) EXPECT_TRUE(search(name, Rules::implemented, budget).holds()) << name;
}

TEST(JournalModel, each_broken_rule_violates_an_invariant) {
  const std::tuple<const char*, Rules, Budget> mutations[] = {
      {"acknowledge before the frame", Rules::acknowledges_early, {}},
      {"acknowledge a start early", Rules::acknowledges_start_early, {.raises = 1}},
      {"change files before the intent", Rules::changes_before_intent, {.truncations = 1}},
      {"append before `done`", Rules::appends_before_done, {.truncations = 1}},
      {"`done` before the files' sync", Rules::done_before_sync, {.truncations = 1}},
      {"keep copies across a truncation", Rules::keeps_copies, {.truncations = 1}},
      {"truncate without a sync", Rules::truncates_unsynced, {.truncations = 1}},
      {"free a file that a copy needs", Rules::frees_needed_file, {.checkpoints = 1}},
      {"free a file before the checkpoint", Rules::frees_before_checkpoint, {.checkpoints = 1}},
      {"adopt a tail without writing it", Rules::trusts_cached_tail, {.failures = 1, .kills = 1}},
      {"ignore a failed write-back", Rules::ignores_failure, {.failures = 1}},
      {"no redo after a failed sync", Rules::skips_redo, {.failures = 1}},
      {"sync no names", Rules::syncs_no_names, {.rolls = 1}},
      {"unlink before the release", Rules::unlinks_early, {.rolls = 1, .raises = 1}},
      {"adopt a tail without a sync", Rules::adopts_unsynced, {.kills = 1}},
      {"trust the last frame after a kill", Rules::trusts_last_frame, {.truncations = 1, .kills = 1}},
  };
  for (const auto& [name, rules, budget] : mutations) EXPECT_NE(search(name, rules, budget).invariant, "") << name;
}

}  // namespace ottla::journal_model
