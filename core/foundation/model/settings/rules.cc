#include "core/foundation/model/settings/rules.h"

#include <algorithm>
#include <vector>

#include "core/foundation/base/ascii.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/base/pattern.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/patterns.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

template <class Holds>
bool each(std::string_view value, Holds is_valid) {
  SettingList list(value);
  while (const auto part = list.next()) {
    if (!is_valid(*part)) return false;
  }
  return true;
}

bool is_protocol(std::string_view text) {
  return text == "PLAINTEXT" || text == "SSL" || text == "SASL_PLAINTEXT" || text == "SASL_SSL";
}

// Accepts any host without characters that could belong to the text around it.
bool is_host(std::string_view text) {
  return std::none_of(text.begin(), text.end(), [](char c) {
    return c <= ' ' || c == '/' || c == '@' || c == '[' || c == ']' || c == ',' || c == 0x7f;
  });
}

// Takes "<digits><unit>" off the front of `text`; nothing, and nothing taken, when it does not begin so.
std::optional<std::string_view> take_amount(std::string_view& text, char unit) {
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  if (digits == 0 || digits == text.size() || text[digits] != unit) return std::nullopt;
  const std::string_view taken = text.substr(0, digits);
  text.remove_prefix(digits + 1);
  return taken;
}

}  // namespace

std::optional<Duration> parse_iso_duration(std::string_view text) {
  Duration sum;
  const auto take = [&](char unit, int64_t unit_s) {
    const auto amount = take_amount(text, unit);
    if (amount) sum = sum + Duration::from_s(unit_s) * parse_integer<int64_t>(*amount).value_or(INT64_MAX);
    return amount.has_value();
  };
  if (!text.starts_with('P')) return std::nullopt;
  text.remove_prefix(1);
  const bool has_days = take('D', 24L * 3600);
  if (text.empty()) return has_days ? std::optional(sum) : std::nullopt;
  if (!text.starts_with('T')) return std::nullopt;
  text.remove_prefix(1);
  const bool has_hours = take('H', 3600);
  const bool has_minutes = take('M', 60);
  if (take('.', 1)) {
    const auto fraction = take_amount(text, 'S');
    if (!fraction || !text.empty()) return std::nullopt;
    int64_t digit_ns = 100'000'000;
    for (const char digit : *fraction) {
      sum = sum + Duration::from_ns(digit_ns * (digit - '0'));
      digit_ns /= 10;
    }
    return sum;
  }
  const bool has_seconds = take('S', 1);
  return (has_hours || has_minutes || has_seconds) && text.empty() ? std::optional(sum) : std::nullopt;
}

bool is_listener_name(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
  });
}

std::optional<ParsedEndpoint> read_endpoint(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const auto port = parse_integer<uint16_t>(text.substr(colon + 1));
  if (!port) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']') && host.size() > 2) {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return std::nullopt;
  }
  if (!is_host(host)) return std::nullopt;
  return ParsedEndpoint{host, *port};
}

std::optional<ParsedListener> read_listener(std::string_view text) {
  const size_t slashes = text.find("://");
  if (slashes == std::string_view::npos || !is_listener_name(text.substr(0, slashes))) return std::nullopt;
  const auto endpoint = read_endpoint(text.substr(slashes + 3));
  if (!endpoint) return std::nullopt;
  return ParsedListener{text.substr(0, slashes), endpoint->host, endpoint->port};
}

std::optional<ParsedListener> read_broker_address(std::string_view text) {
  std::optional<ParsedListener> address = read_listener(text);
  if (const auto endpoint = read_endpoint(text)) address = ParsedListener{{}, endpoint->host, endpoint->port};
  return address && !address->host.empty() && address->port != 0 ? address : std::nullopt;
}

std::string_view protocol_in_name(std::string_view name) {
  const std::string lower = lower_case(name);
  const bool has_tls = lower.contains("ssl") || lower.contains("tls") || lower == "https";
  if (lower.contains("sasl")) return has_tls ? "SASL_SSL" : "SASL_PLAINTEXT";
  return has_tls ? "SSL" : "PLAINTEXT";
}

std::optional<ParsedVoter> read_voter(std::string_view text) {
  const size_t at = text.find('@');
  if (at == std::string_view::npos) return std::nullopt;
  const auto id = parse_integer<int32_t>(text.substr(0, at));
  const auto endpoint = read_endpoint(text.substr(at + 1));
  if (!id || *id < 0 || !endpoint || endpoint->host.empty() || endpoint->port == 0) return std::nullopt;
  return ParsedVoter{*id, *endpoint};
}

namespace setting_validators {

bool are_listeners(std::string_view value) {
  return each(value, [](std::string_view part) { return read_listener(part).has_value(); });
}

bool are_listener_names(std::string_view value) { return each(value, is_listener_name); }

bool are_protocols_of_listeners(std::string_view value) {
  return each(value, [](std::string_view part) {
    const auto pair = split_once(part, ':');
    return pair && is_listener_name(pair->first) && is_protocol(pair->second);
  });
}

bool are_endpoints(std::string_view value) {
  return each(value, [](std::string_view part) {
    const auto endpoint = read_endpoint(part);
    return endpoint && !endpoint->host.empty() && endpoint->port != 0;
  });
}

bool are_broker_addresses(std::string_view value) {
  return each(value, [](std::string_view part) { return read_broker_address(part).has_value(); });
}

bool is_endpoint_or_off(std::string_view value) { return value == "off" || read_endpoint(value).has_value(); }

bool are_voters(std::string_view value) {
  return each(value, [](std::string_view part) { return read_voter(part).has_value(); });
}

bool are_throttled_replicas(std::string_view value) {
  if (trim_whitespace(value) == "*") return true;
  return each(value, [](std::string_view part) {
    const auto partition = parse_integer<int32_t>(take_token(part, ':'));
    const auto broker = parse_integer<int32_t>(part);
    return partition && broker && *partition >= 0 && *broker >= 0;
  });
}

bool are_counts_of_addresses(std::string_view value) {
  return each(value, [](std::string_view part) {
    const size_t colon = part.rfind(':');
    if (colon == std::string_view::npos || colon == 0) return false;
    const auto count = parse_integer<int32_t>(part.substr(colon + 1));
    return count && *count >= 0;
  });
}

bool are_client_selectors(std::string_view value) {
  return each(value, [](std::string_view part) {
    constexpr std::string_view kKeys[] = {"client_id",
                                          "client_instance_id",
                                          "client_software_name",
                                          "client_software_version",
                                          "client_source_address",
                                          "client_source_port"};
    constexpr Pattern::Bounds kBounds{limits::kPatternSizeMax, limits::kPatternProgramMax, limits::kPatternDepthMax};
    if (std::ranges::count(part, '=') != 1 || part.ends_with('=')) return false;
    const std::string_view key = trim_whitespace(take_token(part, '='));
    return std::ranges::count(kKeys, key) == 1 && Pattern::compile(trim_whitespace(part), kBounds).ok();
  });
}

bool is_not_empty(std::string_view value) { return !trim_whitespace(value).empty(); }

bool is_topic_name_prefix(std::string_view value) {
  return value.size() <= limits::kTopicNameSizeMax && std::all_of(value.begin(), value.end(), is_topic_name_character);
}

bool is_dead_letter_topic(std::string_view value) { return is_topic_name_prefix(value) && !value.starts_with("__"); }

bool is_gzip_level(std::string_view value) {
  const auto level = read_integer(value);
  return level && (*level == -1 || (*level >= 1 && *level <= 9));
}

bool are_distinct(std::string_view value) {
  std::vector<std::string_view> seen;
  return each(value, [&](std::string_view part) {
    const bool is_new = std::find(seen.begin(), seen.end(), part) == seen.end();
    seen.push_back(part);
    return is_new && !part.empty();
  });
}

bool are_consumer_assignors(std::string_view value) {
  return is_not_empty(value) && are_distinct(value) &&
         each(value, [](std::string_view part) { return part == "uniform" || part == "range"; });
}

bool is_share_offset_reset(std::string_view value) {
  value = trim_whitespace(value);
  if (value.starts_with(kByDuration)) return parse_iso_duration(value.substr(kByDuration.size())).has_value();
  return value == "earliest" || value == "latest";
}

bool is_offset_reset(std::string_view value) {
  return trim_whitespace(value) == "none" || is_share_offset_reset(value);
}

}  // namespace setting_validators
}  // namespace ottla
