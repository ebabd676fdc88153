#include "core/client/client_settings.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/access/bearer.h"
#include "core/client/membership/classic_assignment.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/handles/clients.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla {
namespace {

// librdkafka's names of settings, with the Java client's name for each.
constexpr std::pair<std::string_view, std::string_view> kLibrdkafkaNames[] = {
    {"metadata.broker.list", "bootstrap.servers"},
    {"request.required.acks", "acks"},
    {"queue.buffering.max.ms", "linger.ms"},
    {"queue.buffering.max.kbytes", "buffer.memory, which counts bytes"},
    {"queue.buffering.max.messages", "buffer.memory, which counts bytes"},
    {"compression.codec", "compression.type"},
    {"message.timeout.ms", "delivery.timeout.ms"},
    {"message.max.bytes", "max.request.size"},
    {"message.send.max.retries", "retries"},
    {"max.in.flight", "max.in.flight.requests.per.connection"},
    {"fetch.wait.max.ms", "fetch.max.wait.ms"},
    {"fetch.message.max.bytes", "max.partition.fetch.bytes"},
    {"socket.timeout.ms", "request.timeout.ms"},
    {"topic.metadata.refresh.interval.ms", "metadata.max.age.ms"},
    {"partitioner", "partitioner.class; without it keys go where murmur2 sends them"},
    {"sasl.mechanisms", "sasl.mechanism"},
    {"sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id"},
    {"sasl.oauthbearer.client.secret", "sasl.oauthbearer.client.credentials.client.secret"},
    {"sasl.username", "sasl.jaas.config, which also holds the password"},
    {"sasl.password", "sasl.jaas.config, which also holds the user"},
    {"ssl.ca.location", "ssl.truststore.location"},
    {"ssl.certificate.location", "ssl.keystore.location, whose file also holds the key"},
    {"ssl.key.location", "ssl.keystore.location, whose file also holds the certificate"},
};

Duration milliseconds(const SettingValues& values, const settings::IntegerSetting& handle) {
  return Duration::from_ms(values.get(handle));
}

int16_t acks_of(std::string_view text) { return text == "0" ? 0 : text == "1" ? 1 : -1; }

Failure<SettingError> bad_setting(std::string why) {
  return Failure(SettingError{ErrorCode::bad_setting, std::move(why)});
}

// The names of Java's classes mean the same assignors.
std::vector<ClassicAssignor> assignors_of(SettingList names) {
  constexpr std::string_view kClasses = "org.apache.kafka.clients.consumer.";
  std::vector<ClassicAssignor> assignors;
  while (const auto name = names.next()) {
    if (name->ends_with("RangeAssignor")) {
      assignors.push_back(ClassicAssignor::range);
    } else if (name->ends_with("RoundRobinAssignor")) {
      assignors.push_back(ClassicAssignor::round_robin);
    } else if (name->starts_with(kClasses)) {
      assignors.push_back(ClassicAssignor::cooperative_sticky);
    } else if (const auto found = find_classic_assignor(*name)) {
      assignors.push_back(*found);
    }
  }
  return assignors;
}

OffsetReset reset_of(std::string_view text) {
  if (text == "none") return {.at = std::nullopt};
  if (!text.starts_with(kByDuration)) return {.at = text == "latest" ? kOffsetLatest : kOffsetEarliest};
  return {.at = std::nullopt, .back = parse_iso_duration(text.substr(kByDuration.size()))};
}

// Reads `name="value"` out of a JAAS configuration. A backslash stands before a quote that belongs to the value.
std::optional<std::string> read_jaas(std::string_view text, std::string_view name) {
  const std::string begin = std::string(name) + "=";
  size_t at = text.find(begin);
  while (at != text.npos && at > 0 && text[at - 1] != ' ') at = text.find(begin, at + 1);
  if (at == text.npos || at + begin.size() == text.size()) return std::nullopt;
  at += begin.size();
  const bool quoted = text[at] == '"';
  std::string value;
  for (at += quoted ? 1 : 0; at < text.size(); ++at) {
    if (quoted ? text[at] == '"' : text[at] == ' ' || text[at] == ';') return value;
    if (text[at] == '\\' && at + 1 < text.size()) ++at;
    value += text[at];
  }
  return quoted ? std::nullopt : std::optional(std::move(value));
}

// "SASL_SSL" in any case.
bool has_word(std::string_view protocol, std::string_view word) {
  return lower_case(protocol).find(lower_case(word)) != std::string::npos;
}

constexpr int64_t kIdempotentInFlightMax = 5;
// A connection must outlive the pause between its handshake and its first request.
constexpr int64_t kIdleMinMs = 100;

constexpr std::string_view kClassicSettings[] = {settings::kSessionTimeoutMs.name, settings::kHeartbeatIntervalMs.name,
                                                 settings::kPartitionAssignmentStrategy.name};

constexpr std::pair<std::string_view, settings::IntegerSetting> kCodecLevels[] = {
    {"gzip", settings::kProducerGzipLevel},
    {"lz4", settings::kProducerLz4Level},
    {"zstd", settings::kProducerZstdLevel}};

// The first setting of a pair takes effect only together with the second.
constexpr std::pair<std::string_view, std::string_view> kNeededSettings[] = {
    {settings::kClientKeystorePassword.name, settings::kClientKeystoreLocation.name},
    {settings::kClientTruststorePassword.name, settings::kClientTruststoreLocation.name},
    {settings::kTokenClientId.name, settings::kTokenEndpointUrl.name},
    {settings::kTokenClientSecret.name, settings::kTokenEndpointUrl.name},
    {settings::kTokenScope.name, settings::kTokenEndpointUrl.name},
    {settings::kTokenHeaderUrlencode.name, settings::kTokenEndpointUrl.name},
    {settings::kLoginBackoffMs.name, settings::kTokenEndpointUrl.name},
    {settings::kLoginBackoffMaxMs.name, settings::kTokenEndpointUrl.name},
    {settings::kLoginReadTimeoutMs.name, settings::kTokenEndpointUrl.name},
};

// Only one setting of a pair could take effect.
constexpr std::pair<std::string_view, std::string_view> kRivalSettings[] = {
    {settings::kClientKeystoreLocation.name, settings::kClientKeystoreKey.name},
    {settings::kClientKeystoreLocation.name, settings::kClientKeystoreCertificateChain.name},
    {settings::kClientTruststoreLocation.name, settings::kClientTruststoreCertificates.name},
    {settings::kBasicAuthUserInfo.name, settings::kBearerAuthToken.name},
};

// A node only warns of some settings that it shares with clients. For a client they are refused like the others.
Result<void, SettingError> check_support(const Setting& row, std::string_view value) {
  if (row.support == SettingSupport::supported || (row.type == SettingType::list && value.empty())) return {};
  Setting refused = row;
  refused.support = SettingSupport::refused;
  auto checked = check_setting(refused, row.name, value);
  if (checked.ok() || checked.error().code != ErrorCode::unsupported_setting) return checked;
  return Failure(SettingError{ErrorCode::unsupported_setting, checked.error().text + ". Remove the setting"});
}

// The name in "SSL://host:port" chooses no protocol, as in Kafka's clients. But whoever writes it expects TLS.
Result<void, SettingError> check_protocols_in_addresses(const SettingValues& values) {
  const std::string_view protocol = values.get(settings::kSecurityProtocol);
  SettingList servers = values.get(settings::kBootstrapServers);
  while (const auto server = servers.next()) {
    const std::string_view named = protocol_in_name(read_broker_address(*server)->name);
    const auto lacks = [&](std::string_view word) { return has_word(named, word) && !has_word(protocol, word); };
    if (!lacks("SSL") && !lacks("SASL")) continue;
    return bad_setting("the address " + std::string(*server) + " asks for " + std::string(named) +
                       ", but security.protocol is " + std::string(protocol) +
                       "; set security.protocol, or write the address as host:port");
  }
  return {};
}

}  // namespace

Result<void, SettingError> ClientSettings::set(std::string_view name, std::string_view value) {
  for (const auto& [other, kafkas] : kLibrdkafkaNames) {
    if (name != other) continue;
    return Failure(SettingError{ErrorCode::unknown_setting,
                                "Kafka's name for " + std::string(name) + " is " + std::string(kafkas)});
  }
  // The error of a misspelt name comes from the scope that has a similar one.
  const Setting* of_producers = find_setting(SettingScope::producer, name);
  const Setting* of_consumers = find_setting(SettingScope::consumer, name);
  if (const Setting* row = of_producers != nullptr ? of_producers : of_consumers) {
    if (!row->is_sensitive()) value = trim_whitespace(value);
    OTTLA_TRY_DONE(check_support(*row, value));
  }
  const bool is_producers =
      of_producers != nullptr || (of_consumers == nullptr && nearest_setting(SettingScope::consumer, name).empty());
  if (is_producers) OTTLA_TRY_DONE(producer_.set(name, value, ConfigSource::static_broker));
  if (!is_producers || of_consumers != nullptr) OTTLA_TRY_DONE(consumer_.set(name, value, ConfigSource::static_broker));
  return {};
}

bool ClientSettings::is_set(std::string_view name) const {
  const SettingValues& values = find_setting(SettingScope::producer, name) != nullptr ? producer_ : consumer_;
  return values.source(name) != ConfigSource::default_config;
}

bool ClientSettings::is_changed(std::string_view name) const {
  const auto given = producer_.values_from(ConfigSource::static_broker);
  const auto found = given.find(name);
  if (found == given.end() || found->second.empty()) return false;
  return !equals_ignore_case(found->second,
                             find_setting(SettingScope::producer, name)->node_default.text().value_or(""));
}

// --- Combinations

Result<void, SettingError> ClientSettings::check() const {
  if (!is_set(settings::kBootstrapServers.name)) {
    return bad_setting("bootstrap.servers is missing; expects the addresses of some brokers, each as host:port");
  }
  OTTLA_TRY_DONE(check_protocols_in_addresses(producer_));
  if (const int64_t idle_ms = producer_.get(settings::kClientIdleMaxMs); idle_ms >= 0 && idle_ms < kIdleMinMs) {
    return bad_setting("connections.max.idle.ms would close connections before their first request; expects at least " +
                       std::to_string(kIdleMinMs) + ", or -1 for never");
  }
  OTTLA_TRY_DONE(check_backoffs());
  OTTLA_TRY_DONE(check_producer());
  OTTLA_TRY_DONE(check_group());
  return check_security();
}

Result<void, SettingError> ClientSettings::check_backoffs() const {
  for (const auto& [first, last] : {std::pair(settings::kRetryBackoffMs, settings::kRetryBackoffMaxMs),
                                    std::pair(settings::kReconnectBackoffMs, settings::kReconnectBackoffMaxMs),
                                    std::pair(settings::kLoginBackoffMs, settings::kLoginBackoffMaxMs)}) {
    if (is_set(first.name) && is_set(last.name) && producer_.get(first) > producer_.get(last))
      return bad_setting(std::string(first.name) + " is above " + std::string(last.name) + "; change one of them");
  }
  return {};
}

Result<void, SettingError> ClientSettings::check_producer() const {
  if (producer_.find(settings::kTransactionalId)) {
    return Failure(SettingError{
        ErrorCode::unsupported_setting,
        "transactional.id belongs to one producer, not to the connection; pass it when you open the producer"});
  }
  const ProducerOptions options = producer();
  if (is_set(settings::kEnableIdempotence.name) && producer_.get(settings::kEnableIdempotence) && !options.idempotent)
    return bad_setting("enable.idempotence=true needs acks=all");
  if (options.idempotent && producer_.get(settings::kMaxInFlightRequests) > kIdempotentInFlightMax) {
    return bad_setting(
        "max.in.flight.requests.per.connection is above 5, but a broker detects duplicates only among a producer's "
        "last "
        "five batches; lower it, or set enable.idempotence=false");
  }
  if (is_set(settings::kDeliveryTimeoutMs.name) && options.delivery_timeout <= options.linger) {
    return bad_setting(
        "delivery.timeout.ms would fail records while they linger; expects more than linger.ms, which is " +
        std::to_string(options.linger.ms()));
  }
  for (const auto& [codec, level] : kCodecLevels) {
    if (is_changed(level.name) && producer_.get(settings::kProducerCompressionType) != codec)
      return bad_setting(std::string(level.name) + " needs compression.type=" + std::string(codec));
  }
  return {};
}

Result<void, SettingError> ClientSettings::check_group() const {
  const MemberOptions member = group_consumer().member;
  if (member.classic && member.remote_assignor) {
    return bad_setting(
        "group.remote.assignor needs the consumer protocol; remove group.protocol=classic, or use "
        "partition.assignment.strategy");
  }
  for (const std::string_view name : kClassicSettings) {
    if (member.classic || !is_set(name)) continue;
    const char* selector = member.remote_assignor ? "group.remote.assignor" : "group.protocol=consumer";
    const std::string instead = name == settings::kPartitionAssignmentStrategy.name
                                    ? "group.remote.assignor"
                                    : "the group's setting consumer." + std::string(name);
    return bad_setting(std::string(name) + " is for the classic protocol, and cannot be used with " + selector +
                       "; remove one of them. The consumer protocol has " + instead);
  }
  if (is_set(settings::kHeartbeatIntervalMs.name) && member.heartbeat_interval >= member.session_timeout) {
    return bad_setting(
        "heartbeat.interval.ms would let the session expire; expects less than session.timeout.ms, which is " +
        std::to_string(member.session_timeout.ms()));
  }
  return {};
}

Result<void, SettingError> ClientSettings::check_security() const {
  const std::string_view protocol = producer_.get(settings::kSecurityProtocol);
  const bool has_sasl = has_word(protocol, "SASL");
  for (const auto& [name, value] : producer_.values_from(ConfigSource::static_broker)) {
    const bool is_of_tls = name.starts_with("ssl.");
    if (!is_of_tls && !name.starts_with("sasl.")) continue;
    if (!is_set(settings::kSecurityProtocol.name))
      return bad_setting(name + " needs security.protocol: without it there is neither TLS nor authentication");
    if (!is_changed(name) || (is_of_tls ? has_word(protocol, "SSL") : has_sasl)) continue;
    return bad_setting(name + " needs a security.protocol with " + (is_of_tls ? "SSL" : "SASL") + ", but that is " +
                       std::string(protocol) + "; change the protocol, or remove the setting");
  }
  for (const auto& [one, other] : kRivalSettings) {
    if (is_changed(one) && is_changed(other))
      return bad_setting(std::string(one) + " and " + std::string(other) + " are both set; use only one of them");
  }
  const bool has_tokens = has_sasl && producer_.get(settings::kSaslMechanism) == kBearerMechanism;
  if (has_tokens) OTTLA_TRY_DONE(check_tokens());
  if (!has_tokens && token_endpoint()) {
    return bad_setting(
        "sasl.oauthbearer.token.endpoint.url needs sasl.mechanism=OAUTHBEARER, and a security.protocol with SASL");
  }
  for (const auto& [name, needed] : kNeededSettings) {
    if (is_changed(name) && !is_changed(needed))
      return bad_setting(std::string(name) + " needs " + std::string(needed) + "; set both, or neither");
  }
  if (producer_.get(settings::kBasicAuthCredentialsSource) == "SASL_INHERIT" &&
      (!has_sasl || is_changed(settings::kBasicAuthUserInfo.name) || is_changed(settings::kBearerAuthToken.name))) {
    return bad_setting(
        "basic.auth.credentials.source=SASL_INHERIT needs a security.protocol with SASL, and neither "
        "basic.auth.user.info nor bearer.auth.token");
  }
  const std::string_view jaas = producer_.find(settings::kSaslJaasConfig).value_or("");
  if (has_sasl && !has_tokens && (!read_jaas(jaas, "username") || !read_jaas(jaas, "password"))) {
    return bad_setting(
        "sasl.jaas.config must have a username and a password: org.apache.kafka.common.security.scram."
        "ScramLoginModule required username=\"alice\" password=\"...\";");
  }
  return {};
}

Result<void, SettingError> ClientSettings::check_tokens() const {
  const std::string_view jaas = producer_.find(settings::kSaslJaasConfig).value_or("");
  const std::optional<TokenEndpoint> endpoint = token_endpoint();
  const bool has_token = read_jaas(jaas, "token").has_value();
  if (!endpoint) {
    if (has_token && !producer_.find(settings::kLoginCallbackHandler)) return {};
    return bad_setting(
        "OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url, or sasl.jaas.config must have the token: "
        "token=\"...\";");
  }
  if (has_token)
    return bad_setting(
        "sasl.jaas.config has a token, and sasl.oauthbearer.token.endpoint.url is set; use only one of them");
  if (endpoint->client_id.empty() || endpoint->client_secret.empty()) {
    return bad_setting(
        "sasl.oauthbearer.token.endpoint.url needs sasl.oauthbearer.client.credentials.client.id and "
        "sasl.oauthbearer.client.credentials.client.secret");
  }
  if (jaas.find("extension_") != jaas.npos)
    return bad_setting("sasl.jaas.config has SASL extensions, which this client does not send");
  return {};
}

// As in Java's client, a setting wins over the option of the same meaning in sasl.jaas.config.
std::optional<TokenEndpoint> ClientSettings::token_endpoint() const {
  const auto url = producer_.find(settings::kTokenEndpointUrl);
  if (!url) return std::nullopt;
  const auto option = [jaas = producer_.find(settings::kSaslJaasConfig).value_or("")](std::string_view name) {
    return read_jaas(jaas, name).value_or("");
  };
  TokenEndpoint endpoint{
      .url = std::string(*url),
      .client_id = std::string(producer_.find(settings::kTokenClientId).value_or(option("clientId"))),
      .client_secret = std::string(producer_.find(settings::kTokenClientSecret).value_or(option("clientSecret"))),
      .scope = std::string(producer_.find(settings::kTokenScope).value_or(option("scope"))),
      .encodes_header = producer_.get(settings::kTokenHeaderUrlencode),
      .truststore = option("ssl.truststore.location"),
      .truststore_password = option("ssl.truststore.password"),
      .backoff_min = milliseconds(producer_, settings::kLoginBackoffMs),
      .backoff_max = milliseconds(producer_, settings::kLoginBackoffMaxMs)};
  if (!is_set(settings::kLoginBackoffMaxMs.name))
    endpoint.backoff_max = std::max(endpoint.backoff_min, endpoint.backoff_max);
  if (const auto ms = producer_.find(settings::kLoginReadTimeoutMs)) endpoint.timeout = Duration::from_ms(*ms);
  return endpoint;
}

Duration ClientSettings::retry_backoff(Duration usual) const {
  if (is_set(settings::kRetryBackoffMs.name)) return milliseconds(producer_, settings::kRetryBackoffMs);
  const auto max_ms = producer_.find(settings::kRetryBackoffMaxMs);
  return max_ms ? std::min(usual, Duration::from_ms(*max_ms)) : usual;
}

void ClientSettings::configure_security(Client::Options& options) const {
  const std::string_view protocol = producer_.get(settings::kSecurityProtocol);
  if (has_word(protocol, "SASL")) {
    const std::string_view jaas = producer_.find(settings::kSaslJaasConfig).value_or("");
    const std::string mechanism(producer_.get(settings::kSaslMechanism));
    options.network.connection.credentials = {
        .mechanism = mechanism,
        .user = read_jaas(jaas, "username").value_or(""),
        .password = read_jaas(jaas, mechanism == kBearerMechanism ? "token" : "password").value_or(""),
        .token_endpoint = token_endpoint()};
  }
  if (!has_word(protocol, "SSL")) return;
  const auto text = [&](const settings::TextSetting& handle) {
    return std::string(producer_.find(handle).value_or(""));
  };
  ClientNetwork::Encryption& tls = options.network.encryption.emplace(ClientNetwork::Encryption());
  tls.truststore = {text(settings::kClientTruststoreCertificates), text(settings::kClientTruststoreLocation),
                    text(settings::kClientTruststorePassword)};
  tls.keystore = {text(settings::kClientKeystoreCertificateChain), text(settings::kClientKeystoreLocation),
                  text(settings::kClientKeystorePassword)};
  if (const std::string key = text(settings::kClientKeystoreKey); !key.empty()) tls.keystore.pem += "\n" + key;
  if (const auto password = producer_.find(settings::kClientKeyPassword)) tls.key_password = *password;
  tls.checks_name = !producer_.get(settings::kSslEndpointIdentificationAlgorithm).empty();
  tls.enable_tls_1_2 = tls.enable_tls_1_3 = false;
  for (SettingList versions = producer_.get(settings::kClientEnabledProtocols); const auto version = versions.next();) {
    tls.enable_tls_1_2 |= *version == "TLSv1.2";
    tls.enable_tls_1_3 |= *version == "TLSv1.3" && text(settings::kClientSslProtocol) != "TLSv1.2";
  }
  for (SettingList suites = producer_.get(settings::kClientCipherSuites); const auto suite = suites.next();) {
    tls.cipher_suites.emplace_back(*suite);
  }
}

Client::Options ClientSettings::client() const {
  Client::Options options;
  SettingList servers = producer_.get(settings::kBootstrapServers);
  while (const auto server = servers.next()) {
    const auto endpoint = read_broker_address(*server);
    OTTLA_ASSERT(endpoint.has_value(), *server);
    options.network.bootstrap.push_back({std::string(endpoint->host), endpoint->port});
  }
  const std::string_view id = producer_.get(settings::kClientId);
  if (!id.empty()) options.network.connection.client_id = id;
  options.network.connection.request_timeout = milliseconds(producer_, settings::kRequestTimeoutMs);
  options.network.connect_timeout = milliseconds(producer_, settings::kClientSetupTimeoutMs);
  options.network.backoff_min = milliseconds(producer_, settings::kReconnectBackoffMs);
  options.network.backoff_max = milliseconds(producer_, settings::kReconnectBackoffMaxMs);
  if (!is_set(settings::kReconnectBackoffMaxMs.name))
    options.network.backoff_max = std::max(options.network.backoff_min, options.network.backoff_max);
  options.network.retry_backoff = retry_backoff(options.network.retry_backoff);
  if (const Duration idle = milliseconds(producer_, settings::kClientIdleMaxMs); idle >= Duration())
    options.network.idle_max = idle;
  options.network.send_buffer_size = static_cast<int32_t>(producer_.get(settings::kClientSendBufferBytes));
  // Kafka has this setting twice, with different defaults.
  options.network.receive_buffer_size = static_cast<int32_t>(std::max(
      producer_.get(settings::kClientReceiveBufferBytes), consumer_.get(settings::kConsumerReceiveBufferBytes)));
  configure_security(options);
  options.metadata.age_max = milliseconds(producer_, settings::kMetadataMaxAgeMs);
  options.metadata.retry_backoff = retry_backoff(options.metadata.retry_backoff);
  return options;
}

ProducerOptions ClientSettings::producer() const {
  ProducerOptions options;
  options.acks = acks_of(producer_.get(settings::kAcks));
  options.idempotent = producer_.get(settings::kEnableIdempotence) && options.acks == -1;
  const std::string_view partitioner = trim_whitespace(producer_.find(settings::kPartitionerClass).value_or(""));
  if (partitioner == "roundrobin" || partitioner.ends_with("RoundRobinPartitioner")) {
    options.partitioning = Partitioning::round_robin;
  } else if (producer_.get(settings::kPartitionerIgnoreKeys)) {
    options.partitioning = Partitioning::ignore_keys;
  } else if (partitioner == "consistent_random") {
    options.partitioning = Partitioning::by_crc32;
  }
  options.buffer_size_max = static_cast<size_t>(producer_.get(settings::kBufferMemory));
  options.request_size_max = static_cast<size_t>(producer_.get(settings::kMaxRequestSize));
  options.batch_size = static_cast<size_t>(producer_.get(settings::kBatchSize));
  if (is_set(settings::kMaxRequestSize.name))
    options.batch_size = std::min(options.batch_size, options.request_size_max);
  if (is_set(settings::kBatchSize.name)) options.backlog_batch_size = 0;
  options.linger = milliseconds(producer_, settings::kLingerMs);
  // A user who has chosen batch.size, or a longer linger.ms, expects a full batch to leave at once.
  options.grows_busy_batches = !is_set(settings::kBatchSize.name) &&
                               options.linger <= milliseconds(ClientSettings().producer_, settings::kLingerMs);
  const std::string_view compression = producer_.get(settings::kProducerCompressionType);
  options.compression = find_compression(compression).value_or(CompressionType::none);
  for (const auto& [codec, level] : kCodecLevels) {
    if (codec == compression && is_set(level.name))
      options.compression_level = static_cast<int32_t>(producer_.get(level));
  }
  if (is_set(settings::kMaxInFlightRequests.name))
    options.requests_in_flight_max = static_cast<size_t>(producer_.get(settings::kMaxInFlightRequests));
  options.retries_max = static_cast<int32_t>(producer_.get(settings::kRetries));
  options.retry_backoff = retry_backoff(milliseconds(producer_, settings::kRetryBackoffMs));
  options.retry_backoff_max = Duration::from_ms(producer_.find(settings::kRetryBackoffMaxMs).value_or(0));
  options.request_timeout = milliseconds(producer_, settings::kRequestTimeoutMs);
  options.delivery_timeout = milliseconds(producer_, settings::kDeliveryTimeoutMs);
  if (!is_set(settings::kDeliveryTimeoutMs.name) && options.delivery_timeout <= options.linger)
    options.delivery_timeout = options.linger + options.delivery_timeout;
  return options;
}

FetcherOptions ClientSettings::fetcher() const {
  const auto bytes = [&](const settings::IntegerSetting& handle) {
    return static_cast<int32_t>(consumer_.get(handle));
  };
  FetcherOptions options;
  options.wait_max = milliseconds(consumer_, settings::kConsumerFetchMaxWaitMs);
  options.bytes_min = bytes(settings::kFetchMinBytes);
  options.bytes_max = bytes(settings::kConsumerFetchMaxBytes);
  options.partition_bytes_max = bytes(settings::kMaxPartitionFetchBytes);
  options.read_committed = consumer_.get(settings::kIsolationLevel) == "read_committed";
  options.checks_crcs = consumer_.get(settings::kCheckCrcs);
  options.rack = consumer_.get(settings::kClientRack);
  options.retry_backoff = retry_backoff(options.retry_backoff);
  return options;
}

GroupConsumerOptions ClientSettings::group_consumer() const {
  GroupConsumerOptions options;
  MemberOptions& member = options.member;
  if (const auto instance = consumer_.find(settings::kGroupInstanceId)) member.instance = *instance;
  if (const std::string_view rack = consumer_.get(settings::kClientRack); !rack.empty()) member.rack = rack;
  member.rebalance_timeout = milliseconds(consumer_, settings::kMaxPollIntervalMs);
  if (const auto assignor = consumer_.find(settings::kGroupRemoteAssignor)) member.remote_assignor = *assignor;
  // A protocol that was not chosen follows from the settings that only one of them has.
  const bool is_chosen = is_set(settings::kGroupProtocol.name) || member.remote_assignor;
  member.classic = is_chosen
                       ? equals_ignore_case(consumer_.get(settings::kGroupProtocol), "classic")
                       : std::ranges::any_of(kClassicSettings, [&](std::string_view name) { return is_set(name); });
  member.may_fall_back = member.classic || !is_chosen;
  member.assignors = assignors_of(consumer_.get(settings::kPartitionAssignmentStrategy));
  member.session_timeout = milliseconds(consumer_, settings::kSessionTimeoutMs);
  member.pattern_refresh_interval = milliseconds(producer_, settings::kMetadataMaxAgeMs);
  member.pattern_excludes_internal = consumer_.get(settings::kExcludeInternalTopics);
  member.heartbeat_interval = milliseconds(consumer_, settings::kHeartbeatIntervalMs);
  if (!is_set(settings::kHeartbeatIntervalMs.name))
    member.heartbeat_interval = std::min(member.heartbeat_interval, member.session_timeout / 3);
  options.fetcher = fetcher();
  options.reset = reset_of(trim_whitespace(consumer_.get(settings::kAutoOffsetReset)));
  options.auto_commit = consumer_.get(settings::kEnableAutoCommit);
  options.commit_interval = milliseconds(consumer_, settings::kAutoCommitIntervalMs);
  options.poll_interval_max = member.rebalance_timeout;
  return options;
}

Result<ClientRegistryOptions, SettingError> ClientSettings::registry() const {
  using Credentials = ClientRegistryOptions::Credentials;
  ClientRegistryOptions options;
  options.urls = producer_.find(settings::kClientRegistryUrl).value_or("");
  options.truststore = producer_.find(settings::kClientRegistryTruststore).value_or("");
  Client::Options cluster;
  configure_security(cluster);
  options.cluster_encryption = cluster.network.encryption;
  if (const auto& sasl = cluster.network.connection.credentials) {
    options.cluster_credentials = Credentials{.secret = sasl->password, .token_endpoint = sasl->token_endpoint};
    if (sasl->mechanism != kBearerMechanism) options.cluster_credentials->user = sasl->user;
  }
  if (producer_.get(settings::kBasicAuthCredentialsSource) == "SASL_INHERIT") {
    options.credentials = options.cluster_credentials;
  } else if (const auto token = producer_.find(settings::kBearerAuthToken)) {
    options.credentials = Credentials{.secret = std::string(*token)};
  } else if (const auto info = producer_.find(settings::kBasicAuthUserInfo)) {
    const auto pair = split_once(*info, ':');
    if (!pair) return bad_setting("basic.auth.user.info has no colon; expects USER:PASSWORD");
    options.credentials = Credentials{std::string(pair->first), std::string(pair->second)};
  }
  return options;
}

std::string ClientSettings::default_group() const {
  return std::string(consumer_.find(settings::kGroupId).value_or(""));
}
Duration ClientSettings::block_max() const { return milliseconds(producer_, settings::kMaxBlockMs); }
Duration ClientSettings::transaction_timeout() const {
  return milliseconds(producer_, settings::kTransactionTimeoutMs);
}
size_t ClientSettings::poll_records_max() const {
  return static_cast<size_t>(consumer_.find(settings::kMaxPollRecords).value_or(INT32_MAX));
}

}  // namespace ottla
