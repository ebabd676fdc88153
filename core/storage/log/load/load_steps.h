// Decides what a log does next with its files: the order of the steps in a load, a truncation and a replacement.
#pragma once

#include <cstdint>

namespace ottla {

struct LoadFacts {
  bool is_loading = false;
  // A log has failed if it is quarantined or offline.
  bool has_failed = false;
  // The job of the log's previous step is running, or is waiting for its turn to start.
  bool has_job = false;
  // The log waits for a journal record that is not durable yet.
  bool awaits_journal = false;
  bool is_sealing = false;
  bool is_syncing = false;
  bool is_compacting = false;
  // A compacted segment is queued to replace its originals.
  bool is_replacing = false;
  // The compacted segment's file has already replaced the original files.
  bool is_replaced = false;
  // The manifest announces a change of the log's files.
  bool has_intent = false;
  bool needs_restart = false;
  bool needs_redo = false;
  bool needs_read = false;
};

enum class LoadStep : uint8_t {
  wait,
  // Announces in the journal that a compacted segment will replace its originals.
  announce_replacement,
  // Removes a compacted segment from the queue after it has replaced its originals.
  finish_replacement,
  // Announces in the journal that the whole log will be dropped and restart at a new offset.
  announce_restart,
  // Installs the result of the load, and makes the log ready.
  finish_load,

  // --- Steps that start a job
  // Renames the compacted file, and deletes the original segments.
  apply_replacement,
  // Writes the journal's copies of batches into the segments.
  redo,
  // Makes the log's files match its manifest.
  apply_intent,
  // Reads the log from its files.
  read,
};

constexpr bool starts_job(LoadStep step) { return step >= LoadStep::apply_replacement; }

// Returns the log's next step. The first condition that holds decides.
constexpr LoadStep next_load_step(const LoadFacts& log) {
  using enum LoadStep;
  // clang-format off
  if (log.has_job)                          return wait;
  // A change must be announced durably in the journal before a file changes, and its completion must be durable before
  // the next append.
  if (log.awaits_journal)                   return wait;
  // A running SealJob must finish first, because it also writes ottla.sums and unlinks files by their names.
  if (log.is_sealing)                       return wait;

  if (log.is_replaced)                      return finish_replacement;
  if (log.is_replacing && log.has_intent)   return apply_replacement;
  if (log.is_replacing)                     return announce_replacement;

  if (log.has_failed && log.needs_redo)     return redo;
  if (!log.is_loading)                      return wait;
  // A running sync must finish first, as LogDurability::on_stale_sync() explains. So must a compaction pass, because it
  // opens the segments by their names.
  if (log.is_syncing || log.is_compacting)  return wait;
  if (log.needs_restart && !log.has_intent) return announce_restart;
  if (log.needs_redo)                       return redo;
  if (log.has_intent)                       return apply_intent;
  if (log.needs_read)                       return read;
  return finish_load;
  // clang-format on
}

}  // namespace ottla
