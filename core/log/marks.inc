// The coverage marks of core/log: see marks.h.

// --- recovery: the log's bytes

OTTLA_MARK(torn_tail)
OTTLA_MARK(zero_tail)
OTTLA_MARK(overlap_with_next_segment)
OTTLA_MARK(empty_segment_at_end)
OTTLA_MARK(gap_above_recovery_point)
OTTLA_MARK(gap_below_recovery_point)
OTTLA_MARK(damage_below_recovery_point)
OTTLA_MARK(epoch_going_back)
OTTLA_MARK(missing_segment_at_recovery_point)

// --- recovery: the auxiliary files

OTTLA_MARK(missing_index)
OTTLA_MARK(index_damaged)
OTTLA_MARK(index_ahead_of_log)
OTTLA_MARK(time_index_damaged)
OTTLA_MARK(aborted_index_damaged)
OTTLA_MARK(snapshot_missing)
OTTLA_MARK(snapshot_damaged)
OTTLA_MARK(snapshot_ahead)
OTTLA_MARK(epoch_entry_ahead_of_log)
OTTLA_MARK(epoch_checkpoint_damaged)
OTTLA_MARK(epoch_checkpoint_missing)
OTTLA_MARK(metadata_missing)
OTTLA_MARK(foreign_partition_metadata)
OTTLA_MARK(metadata_damaged)
OTTLA_MARK(side_file_missing)
OTTLA_MARK(side_file_damaged)
OTTLA_MARK(side_file_stale)

// --- recovery: leftovers

OTTLA_MARK(cleaned_left_behind)
OTTLA_MARK(swap_to_finish)
OTTLA_MARK(replaced_by_compaction)
OTTLA_MARK(original_left_behind)
OTTLA_MARK(deleted_to_remove)
OTTLA_MARK(temporary_to_remove)
OTTLA_MARK(segment_below_log_start)

// --- recovery of the data directory

OTTLA_MARK(clean_shutdown)
OTTLA_MARK(checkpoint_damaged)
OTTLA_MARK(checkpoint_missing)
OTTLA_MARK(checkpoint_ahead_of_log)
OTTLA_MARK(size_differs_from_checkpoint)

// --- reading what an earlier process wrote

OTTLA_MARK(cold_read_verified)
OTTLA_MARK(cold_read_damage)
OTTLA_MARK(scrub_damage)

// --- truncation, failed syncs and writes

OTTLA_MARK(truncated_in_place)
OTTLA_MARK(truncated_to_new_file)
OTTLA_MARK(truncation_lowers_checkpoint)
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
