// Ottla's own settings. The first default is what Kafka does without having such a setting.

node("ottla.default.durability", string, "replicated",
     "The value of ottla.durability for topics that do not set it. The bootstrapping node's value holds for the whole cluster.")
    .one_of("replicated persisted")
    .cluster_wide()
    .on_node("persisted",
             "records on a node survive a power failure; those of an embedded cluster usually end with it"),
node("ottla.insecure.listeners", boolean, "false",
     "Allows listeners without TLS or authentication on addresses other than loopback. Everyone who can reach them can read and write."),
node("ottla.join", list, "",
     "Nodes of a running cluster, each as host:port. This node joins that cluster, and never bootstraps one.")
    .follows(setting_validators::kEndpoints),
node("ottla.log.format", string, "logfmt", "Format of the program's log lines.")
    .one_of("logfmt json"),
node("ottla.log.idle.ms", int64, "300000",
     "Time without use after which a partition's memory and file descriptors are freed. The next use loads it again.")
    .at_least(1),
node("ottla.log.level", string, "info", "Lowest level of log lines that the program writes.")
    .one_of("debug info warn error"),
node("ottla.metrics.listener", string, nullptr,
     "Address for metrics over HTTP, as host:port. The page /metrics has the format of Prometheus and needs no authentication.")
    .follows(setting_validators::kLoopbackEndpoint),
node("ottla.secure", boolean, "false",
     "Makes the cluster secure, for good: TLS, authentication and ACLs. The first start makes certificates, and the file "
     "ottla.secure/admin.properties in the data directory, with which the admin authenticates."),

topic("ottla.durability", string, "replicated",
      "When a record counts as written. replicated: it is in the memory of all in-sync replicas; persisted: it is "
      "on their disks.").one_of("replicated persisted").falls_back_to("ottla.default.durability")
    .on_node("persisted", "as ottla.default.durability"),
