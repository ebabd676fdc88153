// The operations of a history (history_testing.h), as OTTLA_OPERATION(name, weight): the weight says how often each comes.

// --- the log's owner writes
OTTLA_OPERATION(append, 40)
OTTLA_OPERATION(append_idempotent, 50)
OTTLA_OPERATION(append_transactional, 30)
OTTLA_OPERATION(append_replicated, 30)
OTTLA_OPERATION(append_invalid, 4)
OTTLA_OPERATION(begin_epoch, 8)
OTTLA_OPERATION(roll, 6)

// --- the log is read
OTTLA_OPERATION(read, 50)
OTTLA_OPERATION(read_held, 8)
OTTLA_OPERATION(read_aborted, 8)
OTTLA_OPERATION(find_time, 6)
OTTLA_OPERATION(scrub, 3)

// --- time passes
OTTLA_OPERATION(sync, 20)
OTTLA_OPERATION(wait, 20)
OTTLA_OPERATION(checkpoint, 8)

// --- data is removed
OTTLA_OPERATION(truncate, 14)
OTTLA_OPERATION(restart_at, 1)
OTTLA_OPERATION(raise_log_start, 6)
OTTLA_OPERATION(release, 6)
OTTLA_OPERATION(retain, 4)
OTTLA_OPERATION(compact, 14)

// --- the world fails
OTTLA_OPERATION(drop_cache, 4)
OTTLA_OPERATION(cut_power, 10)
OTTLA_OPERATION(crash, 3)
OTTLA_OPERATION(kill, 3)
OTTLA_OPERATION(stop, 4)
OTTLA_OPERATION(stop_and_damage, 3)
OTTLA_OPERATION(crash_and_damage, 2)
OTTLA_OPERATION(fail_sync, 4)
OTTLA_OPERATION(fail_write, 4)
OTTLA_OPERATION(fail_write_back, 2)
OTTLA_OPERATION(fill_disk, 2)
OTTLA_OPERATION(bit_rot, 0)
