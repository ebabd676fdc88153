// All that a fault plan may have: OTTLA_FAULT(name, timing, needs, percent, description). See fault_plan.h.
// `percent` is the chance that a plan takes the fault, unless it has an excluded one already.

OTTLA_FAULT(one_controller, shape, cluster, 10, "One separate controller; the brokers do not vote")
OTTLA_FAULT(three_controllers, shape, cluster, 20, "Three separate controllers")
OTTLA_FAULT(several_directories, shape, nothing, 30, "Two or three data directories, each on its own disk")
OTTLA_FAULT(unequal_settings, shape, cluster, 40,
            "Each node draws its own disks, threads, limits and settings. Its file changes `min.insync.replicas` at "
            "each restart, which must have no effect")
OTTLA_FAULT(low_bandwidth, shape, cluster, 25, "Links between nodes carry 1 to 33 Mbit/s")
OTTLA_FAULT(follower_fetching, shape, replicas, 50, "Brokers send consumers to the replica in their rack")
OTTLA_FAULT(small_metadata_messages, shape, cluster, 50, "Each batch of the metadata log travels in its own message")
OTTLA_FAULT(small_replication_window, shape, cluster, 33, "A follower takes only a few batches at a time")
OTTLA_FAULT(short_lag_time, shape, cluster, 50, "Followers leave the ISR while their brokers keep their sessions")
OTTLA_FAULT(short_turns, shape, nothing, 33, "A turn has a tiny budget, so work continues in later turns")
OTTLA_FAULT(few_descriptors, shape, nothing, 33, "The smallest budget of open files")
OTTLA_FAULT(no_disk_reserve, shape, nothing, 40, "Nodes keep no space in reserve, so writes fail on a full disk")
OTTLA_FAULT(slow_cleaners, shape, replicas, 40, "Every second broker looks for logs to compact only every 15 seconds")
OTTLA_FAULT(eager_balancer, shape, spare_broker, 66, "A node counts as dead during a restart, and soon gets replicas again")

OTTLA_FAULT(kill, crash, nothing, 70, "A process is killed")
OTTLA_FAULT(power_cut, crash, nothing, 60, "A machine loses power")
OTTLA_FAULT(power_cut_during_io, crash, nothing, 40, "A machine loses power between two changes of a disk")
OTTLA_FAULT(clean_stop, crash, nothing, 50,
            "A process gets SIGTERM. The machine may then lose power, or an operator may move a partition's folder to "
            "another disk, and leave some of its files behind")

OTTLA_FAULT(client_disconnect, frequent, nothing, 70, "A client loses its connections")
OTTLA_FAULT(client_pause, frequent, nothing, 60, "A client neither sends nor reads")
OTTLA_FAULT(clock_jump, frequent, nothing, 50, "A wall clock jumps by seconds")
OTTLA_FAULT(dropped_cache, frequent, nothing, 60, "A disk's page cache is emptied")
OTTLA_FAULT(full_disk, frequent, nothing, 30, "Another program fills a disk")
OTTLA_FAULT(failed_sync, frequent, nothing, 30, "One sync of a segment fails")

OTTLA_FAULT(pause, occasional, nothing, 50, "A process is paused for seconds")
OTTLA_FAULT(slow_sync, occasional, nothing, 40, "The syncs of a machine are slow, or hang")
OTTLA_FAULT(client_partition, occasional, nothing, 25, "No client reaches a broker")
OTTLA_FAULT(all_clients_pause, occasional, nothing, 50,
            "All clients pause for up to two seconds, also when a node goes down. No later request then covers up a "
            "missed wake-up")
OTTLA_FAULT(cluster_power_cut, occasional, cluster, 20, "All machines lose power at once")
OTTLA_FAULT(rolling_restart, occasional, cluster, 25, "Each node is stopped as soon as the one before is ready again")
OTTLA_FAULT(one_way_partition, occasional, cluster, 70, "A link is cut in one direction")
OTTLA_FAULT(isolation, occasional, cluster, 60, "All links of a node are cut")
OTTLA_FAULT(refused_links, occasional, cluster, 40, "A running node refuses new links")
OTTLA_FAULT(dropped_link, occasional, cluster, 50, "A link ends, and its messages in flight are lost")
OTTLA_FAULT(wrong_clock, occasional, cluster, 35,
            "A wall clock is eight days ahead. Only one at a time, because a majority of wrong clocks counts as right")

OTTLA_FAULT(long_outage, once, replicas, 30,
            "A broker stays down for up to eight seconds, while the others compact their logs. In half of the runs only "
            "the frequent faults go on meanwhile. With `reassignment`, new replicas become its leaders before it returns")
OTTLA_FAULT(failed_disk, once, replicas, 20, "The second disk of a broker fails until the next start")
OTTLA_FAULT(lost_disk, once, copies, 15, "A node restarts with empty disks")
OTTLA_FAULT(disks_lost_in_turn, once, replicas, 15, "Four times a broker loses its disks, as soon as Metadata shows full ISRs")
OTTLA_FAULT(lost_metadata_log, once, copies, 15, "The folder of a node's metadata log is deleted")
OTTLA_FAULT(older_copy, once, replicas, 20,
            "A broker's disks are restored from a copy that the controller can tell to be older. The copy has the "
            "metadata log, unless a voter would forget a vote or a record that the others lack. That breaks any Raft "
            "quorum")
OTTLA_FAULT(deleted_folders, once, replicas, 15, "The folders of some `persisted` partitions are deleted")
OTTLA_FAULT(quorum_recovery, once, replicas, 25,
            "The voter with the newest metadata log recovers the quorum. The others follow it, or get empty disks if it "
            "announces no loss")

OTTLA_FAULT(at_isr_request, aimed, replicas, 50, "While AlterPartition is in flight")
OTTLA_FAULT(at_isr_commit, aimed, replicas, 50, "When the controller has committed an ISR change, and the leader does not know")
OTTLA_FAULT(at_partition_election, aimed, replicas, 50, "When the first follower turns to the leader of a new epoch")
OTTLA_FAULT(at_quorum_election, aimed, cluster, 50, "When a vote is requested or granted, or the winner announces its epoch")
OTTLA_FAULT(at_voter_change, aimed, cluster, 50, "While a new set of voters is not committed yet")
OTTLA_FAULT(at_marker, aimed, cluster, 50, "When a coordinator asks a leader to write a transaction marker")
OTTLA_FAULT(after_start, aimed, nothing, 50, "A node crashes again or is stopped while it recovers")
OTTLA_FAULT(after_vote, aimed, cluster, 50, "A node crashes right after it has entered an epoch of the quorum")
OTTLA_FAULT(after_leader_change, aimed, replicas, 50, "A leader crashes right after its election, or after its ISR has grown")
OTTLA_FAULT(double_failover, aimed, replicas, 60, "A follower that has fallen behind takes over, and is cut off at once")
OTTLA_FAULT(unseen_failover, aimed, replicas, 40, "A follower gets no metadata while its leader crashes and is elected again")

OTTLA_FAULT(bit_flip, continuous, replicas, 35,
            "Bits flip in batches that three replicas have synced, once for each batch. In an unsynced batch, no broker "
            "could tell a flip from a torn write")
OTTLA_FAULT(reassignment, continuous, cluster, 35,
            "An operator reassigns partitions, and cancels some moves. The only replica of a `replicated` partition "
            "stays, because the checker could not tell which of its records a power cut may take")
OTTLA_FAULT(drain, continuous, spare_broker, 45, "An operator drains a broker, or cancels that")
OTTLA_FAULT(voter_change, continuous, cluster, 30, "An operator removes and adds voters")
OTTLA_FAULT(hostile_tenant, continuous, nothing, 40,
            "A user with its own topic, groups and transactional ids copies the requests of other clients, with the ids "
            "of their producers, members and sessions")
OTTLA_FAULT(unclean_election, continuous, replicas, 35, "A topic has two replicas, and the one that lags is elected")

// The faults after `tiering` need it. They are drawn last and in this order, so they change no other part of a plan.
OTTLA_FAULT(tiering, shape, nothing, 30,
            "Topics keep their history in a bucket, with tiny blocks and pages and a short local retention. All faults "
            "below need this one")
OTTLA_FAULT(fast_move, shape, cluster, 50, "A new replica copies only what is not in the bucket")
OTTLA_FAULT(scarce_remote_resources, shape, nothing, 30,
            "One upload or read takes all memory for the bucket, and there are few threads and low rates for them")
OTTLA_FAULT(flaky_bucket, continuous, nothing, 80,
            "Requests to the bucket fail, stall, lose their responses or return a wrong bit, and PUTs arrive late")
OTTLA_FAULT(bucket_outage, occasional, nothing, 50, "The bucket refuses all requests for seconds")
OTTLA_FAULT(tiering_switch, continuous, nothing, 30,
            "An operator turns tiering on for topics in use. Except in `transactions`, it also turns it off again")
OTTLA_FAULT(attached_copy, continuous, nothing, 40, "An operator attaches a topic's folders again, and reads that copy")
OTTLA_FAULT(foreign_take_over, continuous, nothing, 30,
            "Another cluster takes a folder over. The partition halts, until an operator takes the folder back")
