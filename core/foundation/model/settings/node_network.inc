// Listeners, connections and requests.

node("listeners", list, "PLAINTEXT://:9092", "Addresses clients connect to, each as NAME://host:port.")
    .follows(setting_validators::kListeners)
    .ours("PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093", "PLAINTEXT://127.0.0.1:0",
          "unencrypted listeners stay on loopback unless ottla.insecure.listeners allows others. Other nodes connect "
          "to the listener in controller.listener.names, or to the first if there is none. Embedded clusters use a "
          "free port"),
node("advertised.listeners", list, nullptr, "Addresses that are advertised to clients, if they differ from listeners.")
    .follows(setting_validators::kListeners).falls_back_to("listeners"),
node("listener.security.protocol.map", string,
     "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
     "The security protocol of each listener. Controller listeners are PLAINTEXT by default.")
    .follows(setting_validators::kProtocolMap),
node("socket.send.buffer.bytes", int32, "102400", "Send buffer of a client connection; -1 uses the system default.")
    .at_least(-1).ours("-1", "the system adapts buffers to each connection; a fixed size would limit its speed"),
node("socket.receive.buffer.bytes", int32, "102400",
     "Receive buffer of a client connection; -1 uses the system default.").at_least(-1)
    .ours("-1", "the system adapts buffers to each connection; a fixed size would limit its speed"),
node("socket.request.max.bytes", int32, "104857600", "Maximum size of a request.").between(1, limits::kFrameSizeMax)
    .clamped(),
node("socket.listen.backlog.size", int32, "50", "Number of connections that can wait to be accepted.").at_least(1)
    .ours("4096", "a client that finds the backlog full waits a second before it tries again, and so would another node"),
node("max.connections", int32, kUnlimited, "Maximum number of client connections to the node, or to one listener.")
    .at_least(0)
    .cluster_wide().any_listener(),
node("max.connections.per.ip", int32, kUnlimited, "Maximum number of client connections from one address.").at_least(0)
    .cluster_wide(),
node("max.connections.per.ip.overrides", string, "", "Exceptions to max.connections.per.ip, each as address:count.")
    .follows(setting_validators::kCountPerAddress).cluster_wide(),
node("max.connection.creation.rate", int32, kUnlimited,
     "Maximum number of new client connections per second, to the node or to one listener.")
    .at_least(0).cluster_wide().any_listener(),
node("connections.max.idle.ms", int64, "600000", "Idle time after which a client connection is closed."),
node("connection.failed.authentication.delay.ms", int32, "100",
     "Delay before the response to a failed authentication, to slow down guessing. An authentication takes ten "
     "seconds at most.")
    .at_least(0),
node("num.network.threads", int32, "3",
     "Maximum number of threads that serve busy TLS connections and consumers, up to 8. By default a node has no more "
     "than its cores, minus one. With 0, and in embedded and --dev clusters, the event loop serves all connections. A "
     "change applies to connections that are not on a thread yet.")
    .at_least(0).cluster_wide().any_listener(),
node("num.io.threads", int32, "8", "Threads that handle requests.").at_least(1).cluster_wide().no_effect(kOneLoop),
node("background.threads", int32, "10", "Threads for background tasks.").at_least(1).cluster_wide()
    .no_effect(kOneLoop),
node("queued.max.requests", int32, "500", "Number of requests that can wait for a thread.")
    .at_least(1).no_effect(kOneLoop),
node("queued.max.request.bytes", int64, "-1", "Number of bytes in requests that can wait for a thread.")
    .no_effect(kOneLoop),
node("message.max.bytes", int32, "1048588", "Maximum batch size for topics that do not set max.message.bytes.")
    .between(0, limits::kBatchSizeMax).clamped().cluster_wide(),
node("request.timeout.ms", int32, "30000", "How long the node waits for a response from another node.").at_least(1)
    .not_yet(kOneNode),
node("socket.connection.setup.timeout.ms", int64, "10000", "Timeout for the first connection attempt.")
    .at_least(0)
    .not_yet(kOneNode),
node("socket.connection.setup.timeout.max.ms", int64, "30000",
     "Maximum timeout for a connection attempt, after repeated failures.").at_least(0)
    .not_yet(kOneNode),
node("max.incremental.fetch.session.cache.slots", int32, "1000", "Number of fetch sessions that the node keeps.")
    .at_least(0),
node("fetch.max.bytes", int32, "57671680", "Maximum number of bytes in a response to a consumer.")
    .at_least(1024),
node("max.request.partition.size.limit", int32, "2000", "Maximum number of partitions that one request can describe.")
    .at_least(1),
node("delete.topic.enable", boolean, "true", "Allows topics to be deleted."),

everywhere("metrics.num.samples", int32, "2", "Number of samples for each rate.").at_least(1)
    .no_effect("the node only counts; programs that read the counters compute rates"),
everywhere("metrics.sample.window.ms", int64, "30000", "Length of the samples for rates.").at_least(1)
    .no_effect("the node only counts; programs that read the counters compute rates"),
everywhere("metrics.recording.level", string, "INFO", "Level of detail of metrics.").one_of("INFO DEBUG TRACE")
    .no_effect("all metrics are always recorded"),
everywhere("metric.reporters", list, "org.apache.kafka.common.metrics.JmxReporter",
           "Classes that send metrics to other systems.").no_effect(kNoReporters),
node("kafka.metrics.reporters", list, "", "Classes that send Kafka's older metrics to other systems.")
    .no_effect(kNoReporters),
node("kafka.metrics.polling.interval.secs", int32, "10", "Time between metrics for kafka.metrics.reporters.")
    .at_least(1).no_effect(kNoReporters),
node("telemetry.max.bytes", int32, "1048576", "Maximum size of the metrics that a client can send at once.").at_least(1)
    .no_effect(kNoTelemetry),
