// The coverage marks of core/storage/log: see marks.h.

// --- recovery: the journal

OTTLA_MARK(clean_shutdown)
OTTLA_MARK(last_frame_bad)
OTTLA_MARK(manifest_lost)
OTTLA_MARK(journal_older_than_log)
OTTLA_MARK(copy_redone)
OTTLA_MARK(copy_damaged)
OTTLA_MARK(intent_repeated)
OTTLA_MARK(intent_found_done)
OTTLA_MARK(change_not_noted)
OTTLA_MARK(new_directory_created)
OTTLA_MARK(imported)

// --- recovery: the log's bytes (load/recovery_cases.h)

OTTLA_MARK(listed_segment_short)
OTTLA_MARK(empty_segment_created)
OTTLA_MARK(differs_from_journal)
OTTLA_MARK(reaches_next_segment)
OTTLA_MARK(gap_explained)
OTTLA_MARK(durable_batches_missing)
OTTLA_MARK(import_out_of_order)
OTTLA_MARK(whole_tail)
OTTLA_MARK(tail_lost_before_next)
OTTLA_MARK(zero_tail)
OTTLA_MARK(short_tail)
OTTLA_MARK(torn_tail)

// --- recovery: the auxiliary files

OTTLA_MARK(missing_index)
OTTLA_MARK(index_damaged)
OTTLA_MARK(index_ahead_of_log)
OTTLA_MARK(time_index_damaged)
OTTLA_MARK(aborted_index_damaged)
OTTLA_MARK(snapshot_missing)
OTTLA_MARK(snapshot_damaged)
OTTLA_MARK(snapshot_ahead)
OTTLA_MARK(metadata_missing)
OTTLA_MARK(foreign_partition_metadata)
OTTLA_MARK(metadata_damaged)
OTTLA_MARK(side_file_missing)
OTTLA_MARK(side_file_damaged)
OTTLA_MARK(side_file_stale)
OTTLA_MARK(checkpoint_damaged)

// --- recovery: leftovers

OTTLA_MARK(swap_to_finish)
OTTLA_MARK(leftover_removed)
OTTLA_MARK(released_segment_removed)

// --- writing the journal

OTTLA_MARK(batches_copied)
OTTLA_MARK(frame_failed)
OTTLA_MARK(journal_checkpointed)

// --- reading what an earlier process wrote

OTTLA_MARK(cold_read_verified)
OTTLA_MARK(cold_read_damage)
OTTLA_MARK(scrub_damage)

// --- truncation, failed syncs and writes

OTTLA_MARK(truncated_in_place)
OTTLA_MARK(truncated_to_new_file)
OTTLA_MARK(failed_sync_rescued)
OTTLA_MARK(failed_sync_offline)
OTTLA_MARK(stale_sync_dropped)
OTTLA_MARK(failed_write_rolled_back)
OTTLA_MARK(failed_write_rolled)

// --- rolling

OTTLA_MARK(rolled_by_size)
OTTLA_MARK(rolled_by_time)
OTTLA_MARK(rolled_by_index)
OTTLA_MARK(rolled_by_offset)
OTTLA_MARK(reserved_ahead)

// --- unloading

OTTLA_MARK(unloaded)

// --- producers

OTTLA_MARK(duplicate_detected)
OTTLA_MARK(sequence_gap_rejected)
OTTLA_MARK(old_producer_fenced)
OTTLA_MARK(producer_expired)

// --- retention and compaction

OTTLA_MARK(retention_by_time)
OTTLA_MARK(retention_by_size)
OTTLA_MARK(retention_by_log_start)
OTTLA_MARK(released_unsynced)
OTTLA_MARK(segments_compacted)
OTTLA_MARK(tombstone_kept)
OTTLA_MARK(tombstone_dropped)
OTTLA_MARK(marker_dropped)
OTTLA_MARK(aborted_data_removed)
OTTLA_MARK(empty_batch_kept)
