// Rules for values that a list of words or a range cannot describe. The rows name the rules; code that takes such a
// value apart uses the same functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/foundation/base/time.h"
#include "core/foundation/model/settings.h"

namespace ottla {

// "NAME://host:port". An empty host is every interface, port 0 is any free port. IPv6 addresses are in brackets.
struct ParsedListener {
  std::string_view name;
  std::string_view host;  // without brackets
  uint16_t port;
};
std::optional<ParsedListener> read_listener(std::string_view text);

// "host:port".
struct ParsedEndpoint {
  std::string_view host;
  uint16_t port;
};
std::optional<ParsedEndpoint> read_endpoint(std::string_view text);

// The address of a broker: "host:port", or "NAME://host:port" as a node prints it. The name may be empty, but the host
// may not, and the port is not 0.
std::optional<ParsedListener> read_broker_address(std::string_view text);

// The weakest security protocol that the name in an address promises: "SSL" for "SSL-INTERNAL", "PLAINTEXT" for "HOST".
std::string_view protocol_in_name(std::string_view name);

// "id@host:port".
struct ParsedVoter {
  int32_t id;
  ParsedEndpoint endpoint;
};
std::optional<ParsedVoter> read_voter(std::string_view text);

// A span of time in the form of ISO 8601 that Java reads: P1DT2H3M4.5S, with at least one of its parts.
std::optional<Duration> parse_iso_duration(std::string_view text);

// Before a span of time in the settings that say where a reader begins.
inline constexpr std::string_view kByDuration = "by_duration:";

bool is_listener_name(std::string_view name);

namespace setting_validators {

bool are_listeners(std::string_view value);
bool are_listener_names(std::string_view value);
bool are_protocols_of_listeners(std::string_view value);
bool are_endpoints(std::string_view value);
bool are_broker_addresses(std::string_view value);
bool is_endpoint_or_off(std::string_view value);
bool are_voters(std::string_view value);
bool are_throttled_replicas(std::string_view value);
bool are_counts_of_addresses(std::string_view value);
bool is_not_empty(std::string_view value);
bool is_topic_name_prefix(std::string_view value);
bool is_dead_letter_topic(std::string_view value);
bool is_gzip_level(std::string_view value);
bool are_distinct(std::string_view value);
bool are_client_selectors(std::string_view value);
bool are_consumer_assignors(std::string_view value);
bool is_share_offset_reset(std::string_view value);
bool is_offset_reset(std::string_view value);

inline constexpr SettingValidator kListeners{are_listeners, "addresses as NAME://host:port, separated by commas"};
inline constexpr SettingValidator kListenerNames{are_listener_names, "names of listeners, separated by commas"};
inline constexpr SettingValidator kProtocolMap{
    are_protocols_of_listeners,
    "pairs as NAME:PROTOCOL, separated by commas; protocols are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL"};
inline constexpr SettingValidator kEndpoints{are_endpoints, "addresses as host:port, separated by commas"};
inline constexpr SettingValidator kBrokerAddresses{are_broker_addresses, "addresses as host:port, separated by commas"};
inline constexpr SettingValidator kEndpointOrOff{is_endpoint_or_off, "an address as host:port, or off"};
inline constexpr SettingValidator kVoters{are_voters, "voters as id@host:port, separated by commas"};
inline constexpr SettingValidator kThrottledReplicas{are_throttled_replicas,
                                                     "replicas as partition:broker, separated by commas, or * for all"};
inline constexpr SettingValidator kCountPerAddress{are_counts_of_addresses,
                                                   "exceptions as address:count, separated by commas"};
inline constexpr SettingValidator kClientSelectors{
    are_client_selectors,
    "selectors as key=regular expression, separated by commas; keys are client_id, client_instance_id, "
    "client_software_name, client_software_version, client_source_address and client_source_port"};
inline constexpr SettingValidator kNotEmpty{is_not_empty, "a non-empty value"};
inline constexpr SettingValidator kTopicNamePrefix{is_topic_name_prefix,
                                                   "a topic name prefix: letters, digits, '.', '_' and '-'"};
inline constexpr SettingValidator kDeadLetterTopic{
    is_dead_letter_topic, "nothing, or the name of a topic that does not begin with two underscores"};
inline constexpr SettingValidator kGzipLevel{is_gzip_level, "-1, or a level from 1 to 9"};
inline constexpr SettingValidator kDistinct{are_distinct, "a list without duplicates"};
inline constexpr SettingValidator kConsumerAssignors{are_consumer_assignors, "uniform, range, or both"};
inline constexpr SettingValidator kShareOffsetReset{
    is_share_offset_reset, "earliest, latest, or by_duration:PnDTnHnMnS with a number for each n"};
inline constexpr SettingValidator kOffsetReset{
    is_offset_reset, "earliest, latest, none, or by_duration:PnDTnHnMnS with a number for each n"};

}  // namespace setting_validators
}  // namespace ottla
