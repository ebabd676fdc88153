// All that the checkers excuse: OTTLA_EXEMPTION(name, what is excused, why no correct broker could do better).

// --- Records
OTTLA_EXEMPTION(unsynced_tail_lost,
                "A power cut or a failed sync takes the last records of a `replicated` partition. With three replicas, two must have "
                "lost records and not be back in the ISR",
                "The topic has chosen not to wait for syncs")
OTTLA_EXEMPTION(refused_after_lost_tail, "After such a power cut, a producer's next batch or a deletion is refused",
                "The request depends on the lost records")
OTTLA_EXEMPTION(unclean_topic, "A topic with unclean elections gives an offset to another record, or refuses a producer",
                "The topic has chosen to elect replicas that lack records")
OTTLA_EXEMPTION(deletion_undone, "Deleted records return after a replica outside the ISR and the ELR was elected",
                "A deletion does not wait for such replicas")
OTTLA_EXEMPTION(retry_of_removed_batch,
                "After a full disk and a crash, the retry of a deleted batch is refused or stored again",
                "Retention has to free a disk that has no space for the snapshot of the producers")
OTTLA_EXEMPTION(acknowledged_without_offset,
                "A record that was acknowledged without an offset is missing from a log that has removed records",
                "The checker cannot tell whether it was among them")
OTTLA_EXEMPTION(stale_end_offset, "A replaced leader reports a lower end offset than its successor",
                "It may not know yet that it was replaced. The response has its older epoch")

// --- Replicas
OTTLA_EXEMPTION(unregistered_replica, "A replica in the ISR or the ELR lacks records until its process has registered",
                "The controller learns of the power cut from the registration. The process does not lead before that")
OTTLA_EXEMPTION(isr_proposal_unchecked,
                "A proposed ISR is no longer checked once its leader has got a refusal, or is the controller",
                "The proposal may have been refused, and the checker sees only messages between nodes")
OTTLA_EXEMPTION(damaged_leader,
                "A follower reports that its leader lacks committed records, while that leader's replica has a flipped bit",
                "The leader may have cut its log at the damage. The report leads to another election")
OTTLA_EXEMPTION(compacted_batch_reported_lost,
                "A node reports the loss of a damaged batch that the other replicas have compacted away",
                "They are damaged, too, so nobody can know that. No record may be missing")
OTTLA_EXEMPTION(deleted_records_reported_lost,
                "A node with a damaged replica reports the loss of records below the log start of another replica",
                "Retention has deleted the intact copies. The node must not adopt that log start, because the other "
                "replica may have diverged")
OTTLA_EXEMPTION(uncommitted_records_reported_lost, "A node reports the loss of uncommitted records after its folder was deleted",
                "The folder had their only copy, and the node cannot know that they were not committed")

// --- Tiered storage
OTTLA_EXEMPTION(retry_of_uploaded_tail,
                "A retry is stored again, if a power cut has taken its first copy from the log of a `replicated` "
                "partition, but not from the bucket",
                "The topic has chosen not to wait for syncs, and the state of its producers was lost with the tail")
OTTLA_EXEMPTION(halt_for_failed_upload,
                "A newly tiered partition halts until a take-over, if a failed upload has records that its next leader had deleted",
                "The bucket then looks as it does after a rollback of the metadata, and may have the only copy of those records")
OTTLA_EXEMPTION(put_after_deletion, "The folder of a deleted partition keeps an object whose PUT arrived after it was emptied",
                "No request can be taken back. The runs wait seconds before they empty a folder, and a cluster a day")

// --- Nodes and faults
OTTLA_EXEMPTION(restart_after_io_error,
                "The simulator restarts a node whose disk has returned an error, with or without a reboot, if it has then "
                "taken a log or a disk offline, or has given up",
                "Only an operator knows when the disk works again. Kafka needs a restart, too")
OTTLA_EXEMPTION(start_on_full_disk,
                "A node that has lost its metadata log may refuse to start while its disk is full, and is started again",
                "It must store its new voter id before it answers any other voter")
OTTLA_EXEMPTION(kill_after_failed_sync, "A kill becomes a power cut if a sync has failed and the journal cannot have recorded that yet",
                "The page cache shows data that no disk has, and only the killed process knew that. The next one "
                "would have to treat every kill as a failed sync")
OTTLA_EXEMPTION(response_during_failed_sync, "A connection ends if a sync fails while it is sending records from a file",
                "The kernel may drop the pages before it reports the error, and `sendfile` reads them after any check. "
                "Only the consumer's checksum can notice that, as with Kafka's `FileRecords.writeTo`")
OTTLA_EXEMPTION(kill_after_bit_flip, "A process is killed if a bit flips while it is busy, or in the page that it appends to",
                "It sends pages without copying them, so it cannot notice a flip after its check")
OTTLA_EXEMPTION(last_replica_spared, "A disk is not lost and does not fail while it has the last replica of a partition "
                "that is known to be complete. Nor is it lost while another replica in the ISR is damaged",
                "Only an operator could give the partition a leader again")
OTTLA_EXEMPTION(events_of_last_turn, "The events of a turn in which the power went are not checked",
                "A real process would have ended there, but the simulated one goes on without its disk")
OTTLA_EXEMPTION(slow_under_faults, "The clients have not finished their operations after a minute of faults",
                "Faults may follow each other faster than any failover. The clients must finish once the faults end, "
                "and at most a tenth of the runs may need this")
OTTLA_EXEMPTION(clients_cut_off, "A client makes no progress while it cannot reach a broker",
                "The other nodes still reach that broker, so nothing moves its partitions")

// --- Administration
OTTLA_EXEMPTION(admin_outcome_unknown, "A topic, a reassignment or a voter is not checked after its request has timed out",
                "The request may or may not take effect")
OTTLA_EXEMPTION(too_few_brokers, "The creation of a topic is refused because no broker could lead it",
                "Every broker may be fenced or stopping, as in Kafka's `ReplicationControlManager.createTopic`")

// --- Groups and transactions
OTTLA_EXEMPTION(two_owners_after_session,
                "A partition has two owners, if the session of one may have ended. Heartbeats do not count at a replaced "
                "coordinator, or below the minimum ISR",
                "A member learns late that it was removed. Its commits must still be refused")
OTTLA_EXEMPTION(static_member_fenced, "A static member of the classic protocol is fenced before its id has got an assignment",
                "An id from a rebalance is written only with the assignment, so a new coordinator may lack it, as in Kafka's "
                "`GroupMetadataManager.updateStaticMemberThenRebalanceOrCompleteJoin`")
OTTLA_EXEMPTION(member_epoch_reused, "A late commit is accepted, if the member has got that epoch again",
                "Epochs restart when an empty group changes its protocol, as in Kafka's "
                "`GroupMetadataManager.maybeDeleteEmptyClassicGroup` and `maybeDeleteEmptyConsumerGroup`")
OTTLA_EXEMPTION(fenced_by_predecessor, "The delayed InitProducerId of a crashed producer fences its successor",
                "No coordinator can tell it from the request of a newer process")

// --- Schemas
OTTLA_EXEMPTION(registry_unavailable, "The registry answers with a status of 500 or above, or not at all",
                "Its leader may be down. Every node must answer in the end")
OTTLA_EXEMPTION(stale_registry_response, "A response that is marked as stale lacks a version, or has a deleted one",
                "The node cannot reach the leader, and says so")
OTTLA_EXEMPTION(late_registration, "A registration that has timed out brings a deleted subject back",
                "The request may arrive after the deletion")

// --- Share groups
OTTLA_EXEMPTION(locks_lost_in_load, "A lock or a back-off ends early when a leader loads the group's state",
                "They are only in memory, as the locks of Kafka's `SharePartition.acquire` are")
OTTLA_EXEMPTION(history_reset, "A record is delivered anew after the group was reset", "The operator has asked for it")
OTTLA_EXEMPTION(offset_rewritten, "The deliveries of an offset are not compared, if a later leader began without it",
                "The offset may have another record now. That record must still be delivered")
OTTLA_EXEMPTION(attempt_lost_with_fetch, "A record runs out of attempts that no consumer has seen",
                "A fetch that failed may have acquired it")
OTTLA_EXEMPTION(superseded_record, "A record of a compacted topic need not be delivered, if its key has a newer one",
                "Each replica compacts by itself, so an earlier leader may have lacked it")
