#include "cluster/clients/admin/offset_spec.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>

#include "cluster/clients/admin/error.h"
#include "core/client/admin.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::admin {
namespace {

// No record is older than 1970, and ListOffsets gives negative numbers other meanings.
Timestamp since_1970(int64_t ms) { return Timestamp::from_ms(std::max<int64_t>(ms, 0)); }

// "Z", "+02", "+0200" or "+02:00", in seconds. The strptime() of macOS reads only the third.
std::optional<int64_t> parse_zone(std::string text) {
  if (text == "Z") return 0;
  if (text.size() == 6 && text[3] == ':') text.erase(3, 1);
  if (text.size() == 3) text += "00";
  if (text.size() != 5 || (text[0] != '+' && text[0] != '-') || text.find_first_not_of("0123456789", 1) != text.npos)
    return std::nullopt;
  const int64_t digits = read_integer(text.substr(1)).value_or(0);
  if (digits % 100 >= 60) return std::nullopt;
  return (text[0] == '-' ? -60 : 60) * (digits / 100 * 60 + digits % 100);
}

// strptime() takes the 31st of February, and mktime() makes a day of March of it.
bool is_in_calendar(const std::tm& time) {
  return (std::chrono::year(1900 + time.tm_year) / (1 + time.tm_mon) / time.tm_mday).ok();
}

std::optional<Timestamp> parse_timestamp(const std::string& text) {
  for (const char* format : {"%Y-%m-%d", "%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S"}) {
    std::tm time{};
    time.tm_isdst = -1;  // the system knows whether daylight saving time applies
    const char* end = ::strptime(text.c_str(), format, &time);
    if (end == nullptr || !is_in_calendar(time)) continue;
    int64_t ms = 0;
    if (std::string_view(format).ends_with("%S") && *end == '.') {
      for (int64_t unit = 100; *++end >= '0' && *end <= '9'; unit /= 10) ms += (*end - '0') * unit;
    }
    if (*end == '\0') return since_1970(int64_t{std::mktime(&time)} * 1000 + ms);
    if (const auto zone = parse_zone(std::string(trim_whitespace(end))))
      return since_1970((::timegm(&time) - *zone) * 1000 + ms);
  }
  return std::nullopt;
}

}  // namespace

std::optional<Duration> parse_duration(std::string text) {
  if (const auto ms = text.ends_with("ms") ? read_integer(text.substr(0, text.size() - 2)) : std::nullopt)
    return *ms < 0 ? std::nullopt : std::optional(Duration::from_ms(*ms));
  constexpr std::string_view kUnits = "smhdw";
  constexpr int64_t kSeconds[] = {1, 60, 3600, 86'400, 604'800};
  const size_t unit = text.empty() ? kUnits.npos : kUnits.find(text.back());
  if (unit == kUnits.npos) return std::nullopt;
  text.pop_back();
  const auto count = read_integer(text);
  if (!count || *count < 0) return std::nullopt;
  return Duration::from_s(*count) * kSeconds[unit];
}

std::optional<Timestamp> parse_moment(const std::string& text) {
  if (!text.starts_with('-')) return parse_timestamp(text);
  const auto span = parse_duration(text.substr(1));
  return span ? std::optional(since_1970(wall_now().ms() - span->ms())) : std::nullopt;
}

OffsetSpec parse_offset_spec(const std::string& option, const std::string& text) {
  if (text == "earliest") return kOffsetEarliest;
  if (text == "latest") return kOffsetLatest;
  // A number with a sign is meant as a distance, and must not be taken for an offset.
  if (const auto offset = read_integer(text); offset && text.find_first_of("+-") == text.npos) return Offset(*offset);
  if (const auto moment = parse_moment(text)) return *moment;
  throw Error(ErrorCode::invalid_argument, option + " " + text + ": expects " + kOffsetSpecHelp);
}

}  // namespace ottla::admin
