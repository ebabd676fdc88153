// Transactions and idempotent producers.

node("transaction.state.log.replication.factor", int16, "3",
     "Number of replicas of __transaction_state; never more than there are brokers.").at_least(1),
node("transaction.state.log.num.partitions", int32, "50",
     "Number of partitions of __transaction_state; cannot change once the topic exists.")
    .at_least(1).embedded("4", "fewer partition directories, so that an embedded cluster starts in milliseconds"),
node("transaction.state.log.min.isr", int32, "2",
     "min.insync.replicas of __transaction_state; never more than it has replicas.").at_least(1),
node("transaction.state.log.segment.bytes", int32, "104857600",
     "Size at which __transaction_state starts a new segment.").at_least(1),
node("transaction.state.log.load.buffer.size", int32, "5242880",
     "Number of bytes that a new coordinator reads at a time.")
    .at_least(1)
    .no_effect("a coordinator reads its log in steps of a fixed size"),
node("transaction.max.timeout.ms", int32, "900000", "Maximum transaction timeout that a producer can request.")
    .at_least(1),
node("transactional.id.expiration.ms", int32, "604800000", "How long an unused transactional id is remembered.")
    .at_least(1),
node("transaction.abort.timed.out.transaction.cleanup.interval.ms", int32, "10000",
     "How often to check for transactions that have timed out.").at_least(1)
    .no_effect("each transaction has its own deadline"),
node("transaction.remove.expired.transaction.cleanup.interval.ms", int32, "3600000",
     "How often to check for expired transactional ids.").at_least(1),
node("transaction.partition.verification.enable", boolean, "true",
     "Lets a partition ask the coordinator before it accepts the first batch of a transaction.").cluster_wide(),
node("transaction.two.phase.commit.enable", boolean, "false", "Lets external coordinators hold transactions open.")
    .refused("external transaction coordinators are not implemented"),
node("producer.id.expiration.ms", int32, "86400000", "How long a partition remembers a producer that sends nothing.")
    .at_least(1)
    .cluster_wide(),
node("producer.id.expiration.check.interval.ms", int32, "600000", "How often to check for expired producers.")
    .at_least(1),
node("add.partitions.to.txn.retry.backoff.ms", int32, "20",
     "Maximum delay before a broker asks a coordinator again to add a partition to a transaction.").at_least(0),
node("add.partitions.to.txn.retry.backoff.max.ms", int32, "100",
     "How long a broker keeps asking while the coordinator is still ending the previous transaction.")
    .at_least(0),
