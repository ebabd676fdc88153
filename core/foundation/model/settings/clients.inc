// Settings that producers, consumers and admin clients share, and those of admin clients alone.

producer_and_consumer("bootstrap.servers", list, kRequired,
                      "Brokers that the client contacts first, each as host:port.")
    .follows(setting_validators::kBrokerAddresses).built(),
admin("bootstrap.servers", list, "", "Brokers that the client contacts first, each as host:port.")
    .follows(setting_validators::kBrokerAddresses),
admin("bootstrap.controllers", list, "", "Controllers that the client contacts instead of brokers.")
    .refused("requests for controllers go through a broker"),
clients("bootstrap.resolve.timeout.ms", int64, "0",
        "How long the client tries to resolve the names of bootstrap servers; 0 means one attempt.").at_least(0)
    .refused("the client looks up a name at each attempt to connect, until the timeout of the call"),
clients("client.dns.lookup", string, "use_all_dns_ips", "How the client uses a name that has several addresses.")
    .one_of("use_all_dns_ips resolve_canonical_bootstrap_servers_only")
    .refused("canonical names are for Kerberos, which is not implemented"),
clients("client.id", string, "", "The client's name in logs, metrics and quotas.").built(),
producer_and_consumer("client.rack", string, "", "The client's rack, named as in broker.rack.").built(),
clients("metadata.max.age.ms", int64, "300000", "Age at which the client fetches metadata again.").at_least(0).built(),
clients("metadata.recovery.strategy", string, "rebootstrap",
        "What the client does when no known broker responds: start again from the bootstrap servers, or keep trying.")
    .one_of_ignore_case("rebootstrap none").refused(kKeepsBootstrap),
clients("metadata.recovery.rebootstrap.trigger.ms", int64, "300000",
        "How long the client goes without metadata before it starts again from the bootstrap servers.").at_least(0)
    .refused(kKeepsBootstrap),
clients("metadata.cluster.check.enable", boolean, "true",
        "Lets brokers refuse the client when it expects another cluster.")
    .ours("false", kNoClusterCheck).fixed("false", kNoClusterCheck),
clients("send.buffer.bytes", int32, "131072", "Send buffer of a connection; -1 uses the system default.").at_least(-1)
    .ours("-1", kSystemBuffers).built(),
consumer_and_admin("receive.buffer.bytes", int32, "65536",
                   "Receive buffer of a connection; -1 uses the system default.").at_least(-1)
    .ours("-1", kSystemBuffers).built(),
producer("receive.buffer.bytes", int32, "32768", "Receive buffer of a connection; -1 uses the system default.")
    .at_least(-1).ours("-1", kSystemBuffers).built(),
clients("socket.connection.setup.timeout.ms", int64, "10000", "Timeout for an attempt to connect.").at_least(1).built(),
clients("socket.connection.setup.timeout.max.ms", int64, "30000",
        "Maximum timeout for a connection attempt, after repeated failures.").at_least(0)
    .refused("the timeout does not grow; socket.connection.setup.timeout.ms applies to every attempt"),
clients("reconnect.backoff.ms", int64, "50", "Delay before the first attempt to reconnect to a broker.")
    .at_least(0).built(),
clients("reconnect.backoff.max.ms", int64, "1000", "Maximum delay between attempts to reconnect to a broker.")
    .at_least(0).built(),
clients("retry.backoff.ms", int64, "100",
        "Delay before the first retry of a failed request. Unless it is set, only batches wait so long, and other "
        "requests at most 50 ms.").at_least(0).built(),
clients("retry.backoff.max.ms", int64, "1000",
        "Maximum delay between retries of a failed request. The delay of a batch doubles with each retry up to this.")
    .at_least(0).ours(nullptr, "the delay does not grow").built(),
clients("request.timeout.ms", int32, "30000", "How long the client waits for a response.").at_least(0).built(),
consumer_and_admin("default.api.timeout.ms", int32, "60000", "Timeout for calls that do not set one.")
    .at_least(0).refused("each call takes its timeout as an argument"),
producer_and_consumer("connections.max.idle.ms", int64, "540000",
                      "Idle time after which a connection is closed, at least 100; -1 means never.")
    .ours("-1", "TCP keepalive finds broken connections, and brokers close idle ones").built(),
admin("connections.max.idle.ms", int64, "300000", "Idle time after which a connection is closed."),
producer_and_admin("retries", int32, kUnlimited, "Maximum number of retries of a batch, within delivery.timeout.ms.")
    .at_least(0).built(),
producer_and_consumer("enable.metrics.push", boolean, "true", "Sends the metrics that the cluster asks for.")
    .ours("false", kNoMetricsPush).fixed("false", kNoMetricsPush),
admin("enable.metrics.push", boolean, "false", "Sends the metrics that the cluster asks for.")
    .refused(kNoMetricsPush),
producer_and_consumer("interceptor.classes", list, "", "Classes that see every record.").refused(kNoJava),

// The schema registry, by the names of Confluent's serializers.
producer_and_consumer("schema.registry.url", string, nullptr,
                      "URLs of the schema registry, separated by commas. Defaults to the registry that the cluster "
                      "advertises.").built(),
producer_and_consumer("basic.auth.user.info", password, nullptr, "USER:PASSWORD for the schema registry.").built(),
producer_and_consumer("basic.auth.credentials.source", string, "URL",
                      "With SASL_INHERIT, any schema registry gets the credentials of sasl.jaas.config. Otherwise only the "
                      "cluster's own does.").one_of("URL USER_INFO SASL_INHERIT").built(),
producer_and_consumer("bearer.auth.token", password, nullptr, "A bearer token for the schema registry.").built(),
producer_and_consumer("schema.registry.ssl.truststore.location", string, nullptr,
                      "A PEM file with the certificates to trust for the schema registry. Defaults to those trusted "
                      "for the brokers.").built(),
producer("auto.register.schemas", boolean, "true",
         "Lets a typed topic in Python register its schema. Otherwise the subject must already have that schema.")
    .built(),
producer("use.latest.version", boolean, "false",
         "Makes a typed topic in Python write with the latest version of its subject, and register nothing.").built(),
