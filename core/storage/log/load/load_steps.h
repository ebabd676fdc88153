// Decides what a log does next with its files: the order of the steps in a load, a truncation and a replacement.
#pragma once

#include <cstdint>

namespace ottla {

struct LoadFacts {
  bool is_loading = false;
  bool has_failed = false;      // the log is quarantined or offline
  bool has_job = false;         // the job of an earlier step is running, or waiting for admission
  bool awaits_journal = false;  // a record that the log waits for is not durable yet
  bool is_sealing = false;
  bool is_syncing = false;
  bool is_compacting = false;
  bool is_replacing = false;  // a replacement is queued
  bool is_replaced = false;   // its files are already changed
  bool has_intent = false;    // the manifest announces a change of files
  bool needs_restart = false;
  bool needs_redo = false;
  bool needs_read = false;
};

enum class LoadStep : uint8_t {
  wait,
  announce_replacement,  // write its intent to the journal
  finish_replacement,    // remove it from the queue
  announce_restart,      // write the intent of a full truncation
  finish_load,           // install the result, and become ready
  // These start a job.
  apply_replacement,  // rename compaction's file, and delete the originals
  redo,               // write the journal's copies into the segments
  apply_intent,       // make the files match the manifest
  read,               // read the log from its files
};

constexpr bool starts_job(LoadStep step) { return step >= LoadStep::apply_replacement; }

// The first row that applies decides.
constexpr LoadStep next_load_step(const LoadFacts& log) {
  using enum LoadStep;
  // clang-format off
  if (log.has_job)                          return wait;
  // An intent must be durable before a file changes, and its end must be durable before the next append.
  if (log.awaits_journal)                   return wait;
  // A seal also writes the side file, and unlinks files by their names.
  if (log.is_sealing)                       return wait;

  if (log.is_replaced)                      return finish_replacement;
  if (log.is_replacing && log.has_intent)   return apply_replacement;
  if (log.is_replacing)                     return announce_replacement;

  if (log.has_failed && log.needs_redo)     return redo;
  if (!log.is_loading)                      return wait;
  // LogDurability::on_stale_sync() explains the first wait. A compaction pass opens the segments by their names.
  if (log.is_syncing || log.is_compacting)  return wait;
  if (log.needs_restart && !log.has_intent) return announce_restart;
  if (log.needs_redo)                       return redo;
  if (log.has_intent)                       return apply_intent;
  if (log.needs_read)                       return read;
  return finish_load;
  // clang-format on
}

}  // namespace ottla
