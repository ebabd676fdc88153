// The operations of a history (history_testing.h), as OTTLA_ACT(name, weight): the weight says how often each comes.

// --- the log's owner writes
OTTLA_ACT(append, 40)
OTTLA_ACT(append_idempotent, 50)
OTTLA_ACT(append_transactional, 30)
OTTLA_ACT(append_replicated, 30)
OTTLA_ACT(append_refused, 4)
OTTLA_ACT(begin_epoch, 8)
OTTLA_ACT(roll, 6)

// --- the log is read
OTTLA_ACT(read, 50)
OTTLA_ACT(read_held, 8)
OTTLA_ACT(read_aborted, 8)
OTTLA_ACT(find_time, 6)
OTTLA_ACT(scrub, 3)

// --- time passes
OTTLA_ACT(sync, 20)
OTTLA_ACT(wait, 20)
OTTLA_ACT(checkpoint, 8)

// --- data is removed
OTTLA_ACT(truncate, 14)
OTTLA_ACT(restart_at, 1)
OTTLA_ACT(raise_log_start, 6)
OTTLA_ACT(release, 6)
OTTLA_ACT(retain, 4)
OTTLA_ACT(compact, 14)

// --- the world fails
OTTLA_ACT(drop_cache, 4)
OTTLA_ACT(cut_power, 10)
OTTLA_ACT(crash, 3)
OTTLA_ACT(kill, 3)
OTTLA_ACT(stop, 4)
OTTLA_ACT(stop_and_damage, 3)
OTTLA_ACT(crash_and_damage, 2)
OTTLA_ACT(fail_sync, 4)
OTTLA_ACT(fail_write, 4)
OTTLA_ACT(fail_write_back, 2)
OTTLA_ACT(fill_disk, 2)
OTTLA_ACT(rot, 0)
