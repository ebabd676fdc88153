// All that a node can find wrong with itself: OTTLA_CONDITION(code, check, severity, scope, problem, remedy).
//
// `check` names the function in core/broker/health that raises the condition. The texts may contain {node}, and the
// {subject} and {detail} of the first finding. The log, the gauge ottla_condition, `ottla cluster` and the console take
// them from here, and `make docs-update` writes the alert rules and docs/reference/problems.md. A released code keeps
// its meaning. The most urgent conditions come first.

OTTLA_CONDITION(disk_failed, check_disks, critical, directory,
                "The disk of {subject} on {node} has failed. Its replicas are rebuilt on the node's other disks, if other "
                "nodes have them.",
                "Replace the disk or remove it from log.dirs, and restart the node.")
OTTLA_CONDITION(disk_full, check_disks, critical, directory, "The disk of {subject} on {node} is full. {detail}.",
                "Free up space, or enlarge the disk. Writes resume automatically. If the node is a broker, you can also lower "
                "a topic's retention.ms, or delete a topic. Lowering retention.bytes does not free a partition's newest "
                "segment.")
OTTLA_CONDITION(syncs_hang, check_disks, critical, directory, "The disk of {subject} on {node} {detail}.",
                "Check the device and the kernel log. The node takes its partitions back when its syncs are fast again.")
OTTLA_CONDITION(records_lost, check_replicas, critical, partition,
                "Partition {subject} has lost records on {node}: {detail}.",
                "Its other records are readable. Delete the report to acknowledge the loss.")
OTTLA_CONDITION(replicas_differ, check_replicas, critical, partition,
                "The replicas of partition {subject} differ: {detail}.",
                "Consumers get other records when the leader changes. `ottla scrub` compares again, and shows the nodes for "
                "each partition. Decide which replica is wrong; `ottla log dump` prints its records. Then `ottla scrub "
                "--recopy {subject} --node N` replaces it, and keeps its old files.")
OTTLA_CONDITION(replica_damaged, check_replicas, critical, partition,
                "Partition {subject} is damaged on {node}: {detail}.",
                "It is repaired from the other replicas once their nodes are running. If there is no other replica, "
                "restore a backup, or set unclean.leader.election.enable=true on the topic to continue without the "
                "damaged records.")
OTTLA_CONDITION(logs_offline, check_replicas, critical, partition,
                "The log of partition {subject} is offline on {node}: {detail}.",
                "Check the device and the kernel log, and then restart the node.")
OTTLA_CONDITION(remote_log_halted, check_tiering, critical, partition,
                "Tiered storage of partition {subject} is halted on {node}: {detail}.",
                "The partition takes writes and serves its local records, but uploads and deletes nothing. If "
                "ottla.remote.url is wrong, correct it. If this cluster should own the folder, stop any other cluster that "
                "writes there, and run `ottla tier take-over`. If the folder is lost for good, set "
                "remote.log.delete.on.disable=true, and turn remote.storage.enable off and on.")
OTTLA_CONDITION(remote_objects_missing, check_tiering, critical, partition,
                "The bucket lacks records of partition {subject}, as {node} has found: {detail}.",
                "Consumers of these offsets get errors. Remove any lifecycle rule from the bucket, and restore the objects "
                "from its old versions. If they are lost, `ottla topic delete-records` moves the log start past "
                "them.")
OTTLA_CONDITION(remote_uploads_failing, check_tiering, warning, partition,
                "{Node} cannot update the bucket for partition {subject}: {detail}.",
                "Records stay on the local disks until they are uploaded, so watch the free space. Check the store, "
                "ottla.remote.url and the node's credentials. Uploads resume automatically.")
OTTLA_CONDITION(remote_uploads_behind, check_tiering, warning, partition,
                "The uploads of partition {subject} are behind on {node}: {detail}.",
                "Watch the free space. Check the bandwidth to the store, remote.log.manager.copy.max.bytes.per.second and "
                "remote.log.manager.copier.thread.pool.size.")
OTTLA_CONDITION(remote_reads_failing, check_tiering, warning, partition,
                "{Node} cannot read partition {subject} from the bucket: {detail}.",
                "Consumers of old records retry, and skip nothing. Check the store, ottla.remote.url and the node's "
                "credentials.")
OTTLA_CONDITION(remote_source_changed, check_tiering, warning, partition,
                "The attached partition {subject} on {node} no longer matches its source: {detail}.",
                "If ottla.remote.url is wrong, correct it. If a take-over waits for a setting, change that. Otherwise "
                "delete the topic, and attach it again. If a take-over had begun, repeat it at once, because the "
                "folders that it has taken are emptied after ottla.remote.delete.delay.ms.")
OTTLA_CONDITION(replica_ahead, check_replicas, warning, partition,
                "Partition {subject} has records that its leader lacks on {node}: {detail}.",
                "The replica keeps them. It takes over from the leader, or copies them to a folder before it follows.")
OTTLA_CONDITION(replica_copying, check_replicas, warning, partition,
                "The replica of partition {subject} on {node} was set aside: {detail}.",
                "The node is copying it from the leader. No action is needed.")
OTTLA_CONDITION(node_isolated, check_links, warning, node,
                "{Node} is running, but is cut off from the other nodes. It redirects its clients to them.",
                "Check the network and the firewalls between the nodes, in both directions. It rejoins automatically.")
OTTLA_CONDITION(foreign_node, check_links, critical, node,
                "{Subject} belongs to a different cluster than {node}. The two clusters were created separately, and "
                "reject each other.",
                "One side probably started without its volume. Stop that node, and start it with its volume. If the disk "
                "is lost, move its new directory away, and start it with --join and its node.id.")
OTTLA_CONDITION(commits_stalled, check_progress, critical, partition,
                "Partition {subject} commits nothing on {node}: {detail}.",
                "Writes with acks=all wait, and consumers get no new records. If no disk hangs, restart {node}, so that "
                "another replica leads. Then please report it, with `ottla report`.")
OTTLA_CONDITION(transaction_hanging, check_progress, critical, partition,
                "Consumers with read_committed cannot advance in partition {subject} on {node}: {detail}.",
                "`ottla transaction list` shows the transactions that no coordinator knows, and how to abort them. If it "
                "shows none, restart {node}.")
OTTLA_CONDITION(coordinator_not_loaded, check_progress, critical, partition,
                "The coordinator of {subject} on {node} {detail}.",
                "Its groups or transactions wait. Check the node's disk and its log. A load takes long if compaction is "
                "behind. If the node stops, another one takes over.")
OTTLA_CONDITION(group_memory_short, check_memory, warning, node, "Groups and transactional ids {detail}.",
                "Delete unused groups with `ottla group delete`, or lower offsets.retention.minutes. Or raise "
                "ottla.memory.budget.bytes.")
OTTLA_CONDITION(transaction_memory_short, check_memory, warning, node, "Groups and transactional ids {detail}.",
                "Have applications reuse their ids, and lower transactional.id.expiration.ms. Or raise "
                "ottla.memory.budget.bytes.")
OTTLA_CONDITION(producer_memory_short, check_memory, warning, node,
                "{Node} is at {detail} of its limit for producer state. At 100 %, new producers have to wait.",
                "Have applications reuse their producers instead of creating one per task, or raise "
                "ottla.memory.budget.bytes.")
OTTLA_CONDITION(clock_skew, check_clock, warning, node,
                "The clock of {node} is {detail} those of other nodes. Time-based deletion and compaction are suspended on "
                "that node.",
                "Correct the clock, and use NTP to keep it in sync.")
OTTLA_CONDITION(clock_jumped, check_clock, warning, node,
                "The clock of {node} has jumped {detail}. Time-based deletion and compaction are suspended on that node.",
                "Correct the clock. If it is already correct, this clears an hour after the jump.")
OTTLA_CONDITION(follower_awaited, check_links, warning, node, "Writes to {node} are waiting for {subject}.",
                "Check the network between them, in both directions. A follower that stays behind leaves the ISR.")

OTTLA_CONDITION(syncs_slow, check_disks, advice, directory,
                "The disk of {subject} on {node} is slow: a recent sync took {detail}.",
                "Writes wait for these syncs. Check the device, and what else is using it.")
OTTLA_CONDITION(replicas_not_compared, check_replicas, advice, partition,
                "The last scrub could not compare all replicas of partition {subject}: {detail}.",
                "They are compared again when the leader or the ISR changes, and by the next `ottla scrub`.")
OTTLA_CONDITION(stray_records, check_disks, advice, directory,
                "{Node} has set aside records that no client can read: {subject}/{detail}.",
                "The node's log says why. This happens after `ottla scrub --recopy`, and when a topic is deleted or moved "
                "while the node is down. `ottla log dump` prints the records. Delete the folders if nobody needs them.")
OTTLA_CONDITION(directory_restored, check_disks, advice, directory, "{Node} started from an older copy of {subject}.",
                "Its replicas count again once they have caught up from the other nodes. A partition that has no other "
                "replica lacks the newer records. This notice clears when the node restarts.")
