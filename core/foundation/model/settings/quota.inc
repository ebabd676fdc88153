// Quotas for users, clients and addresses, credentials of users, and subscriptions to clients' metrics.

quota("producer_byte_rate", int64, kNever,
      "Maximum number of bytes per second that the principal or client may produce.").at_least(1),
quota("consumer_byte_rate", int64, kNever, "Maximum number of bytes per second that the principal or client may fetch.")
    .at_least(1),
quota("request_percentage", float64, "2147483647.0",
      "Maximum share of the event loop's time, in percent, for requests of the principal or client.")
    .between_reals(0, 1e12),
quota("controller_mutation_rate", float64, "2147483647.0",
      "Maximum number of partitions per second that the principal or client may create or delete.")
    .between_reals(0, 1e12),
quota("connection_creation_rate", int32, kUnlimited, "Maximum number of new connections per second from the address.")
    .at_least(1),
quota("SCRAM-SHA-256", string, nullptr, "A user's credentials for SCRAM-SHA-256.").refused(kNoSasl),
quota("SCRAM-SHA-512", string, nullptr, "A user's credentials for SCRAM-SHA-512.").refused(kNoSasl),

client_metrics("metrics", list, "", "Names or prefixes of the metrics to ask clients for; * means all.")
    .follows(setting_validators::kDistinct),
client_metrics("interval.ms", int32, "300000", "Time between metrics from a client.").between(100, 3600000),
client_metrics("match", list, "", "Selects the clients to ask for metrics, by key=expression.")
    .follows(setting_validators::kClientSelectors),
