// Settings of producers alone.

producer("acks", string, "all",
         "Which replicas must have a record before it is acknowledged: none (0), the leader (1), or all in-sync ones "
         "(all or -1).")
    .one_of("all -1 0 1").built(),
producer("enable.idempotence", boolean, "true", "Stores a record once and in order, even when it is sent again.")
    .built(),
producer("batch.size", int32, "16384",
         "Size at which a batch is sent immediately. If it is set, only a single record makes a larger batch. "
         "Otherwise the batches of a busy partition grow up to 256 KiB.")
    .at_least(0).built(),
producer("linger.ms", int64, "5", "How long a batch waits for more records.").at_least(0).built(),
producer("buffer.memory", int64, "33554432", "Memory for records that are not yet acknowledged.").at_least(0).built(),
producer("buffer.memory.allocation.strategy", string, "full",
         "Whether a batch allocates its memory up front or as it grows.").one_of_ignore_case("full incremental")
    .ours("incremental", kGrowingBatches).fixed("incremental", kGrowingBatches),
producer("compression.type", string, "none", "Compression of batches.").one_of("none gzip snappy lz4 zstd").built(),
producer("compression.gzip.level", int32, "-1", "The gzip level; -1 uses the library's default.")
    .follows(setting_validators::kGzipLevel).built(),
producer("compression.lz4.level", int32, "9", "The lz4 level.").between(1, 17).built(),
producer("compression.zstd.level", int32, "3", "The zstd level.").between(-131072, 22).built(),
producer("max.request.size", int32, "1048576", "Maximum size of a request, and of a record.").at_least(0).built(),
producer("max.in.flight.requests.per.connection", int32, "5",
         "Maximum number of in-flight requests to a broker; at most 5 with idempotence. Unless it is set, each partition "
         "can have five batches in flight, or one without idempotence.")
    .at_least(1).built(),
producer("max.block.ms", int64, "60000", "How long a send can wait for memory or metadata.").at_least(0).built(),
producer("delivery.timeout.ms", int32, "120000", "Time after which an unacknowledged record fails.")
    .at_least(0).built(),
producer("metadata.max.idle.ms", int64, "300000",
         "Time without writes after which the producer forgets the metadata of a topic.")
    .at_least(5000).refused("the producer keeps the metadata of a topic until that is deleted"),
producer("partitioner.class", class_name, nullptr,
         "How partitions are chosen. By default the key decides, and records without one fill a batch for one "
         "partition at a time. Round robin takes the next partition for each record, regardless of its key. "
         "`murmur2_random` is the default, as in Kafka's Java client. `consistent_random` hashes keys with CRC32, as "
         "librdkafka does by default.")
    .one_of("murmur2_random consistent_random roundrobin org.apache.kafka.clients.producer.RoundRobinPartitioner").built(),
producer("partitioner.ignore.keys", boolean, "false",
         "Treats all records as if they had no key when choosing partitions.")
    .built(),
producer("partitioner.adaptive.partitioning.enable", boolean, "true",
         "Sends fewer keyless records to slow brokers.")
    .ours("false", kRandomPartitions).fixed("false", kRandomPartitions),
producer("partitioner.availability.timeout.ms", int64, "0",
         "How long a broker can go without accepting a batch before it gets no more keyless records; 0 means never.")
    .at_least(0).refused(kRandomPartitions),
producer("partitioner.rack.aware", boolean, "false", "Prefers leaders in the client's rack for records without keys.")
    .refused(kRandomPartitions),
producer("key.serializer", class_name, kRequired, "A class that encodes keys.")
    .ours(nullptr, "records are bytes, which the program itself encodes")
    .fixed(kPlainSerializers, kOwnSerdes),
producer("value.serializer", class_name, kRequired, "A class that encodes values.")
    .ours(nullptr, "records are bytes, which the program itself encodes")
    .fixed(kPlainSerializers, kOwnSerdes),
producer("transactional.id", string, nullptr,
         "Identifies the producer of transactions across restarts. Ottla's client refuses it as a setting, and takes "
         "the id as an argument when you open a producer.")
    .follows(setting_validators::kNotEmpty)
    .built(),
producer("transaction.timeout.ms", int32, "60000", "Time after which an open transaction is aborted.").at_least(1)
    .built(),
producer("transaction.two.phase.commit.enable", boolean, "false", "Lets an external coordinator end the transactions.")
    .refused("external transaction coordinators are not implemented"),
