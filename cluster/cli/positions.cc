#include "cluster/cli/positions.h"

#include "cluster/cli/commands/commands.h"
#include "core/client/admin.h"
#include "core/foundation/model/settings.h"

namespace ottla::cli {
namespace {

// A number without a sign, after the prefix.
std::optional<int64_t> number_after(std::string_view prefix, std::string_view text) {
  if (!text.starts_with(prefix) || text.find_first_not_of("0123456789", prefix.size()) != text.npos)
    return std::nullopt;
  return read_integer(text.substr(prefix.size()));
}

std::optional<admin::OffsetSpec> read_plain_position(std::string_view text) {
  if (text == "earliest" || text == "start" || text == "beginning") return kOffsetEarliest;
  if (text == "latest" || text == "end") return kOffsetLatest;
  if (const auto offset = number_after("", text)) return Offset(*offset);
  const auto time = number_after("@", text);
  const size_t digits = text.size() - 1;
  if (!time || (digits != 10 && digits != 13)) return std::nullopt;
  return Timestamp::from_ms(digits == 10 ? *time * 1000 : *time);
}

PositionRange read_offset_option(const std::string& text) {
  if (text == "stored") throw CommandError("--offset stored: use --group, which reads from its committed offsets");
  if (const auto count = number_after("-", text)) return {kOffsetLatest, {}, -*count};
  if (const auto count = number_after("+", text)) return {kOffsetEarliest, {}, *count};
  if (const auto ms = number_after("s@", text)) return {Timestamp::from_ms(*ms), {}};
  if (const auto ms = number_after("e@", text)) return {{}, Timestamp::from_ms(*ms)};
  const std::string first = text.substr(0, text.find(':'));
  const std::string second = first == text ? "" : text.substr(first.size() + 1);
  // In rpk's @T1:T2, both are times.
  const bool ends_at_time = first.starts_with('@') && second != "end";
  const PositionRange range{read_plain_position(first), read_plain_position(ends_at_time ? "@" + second : second)};
  if (!text.empty() && (range.start || first.empty()) && (range.end || second.empty())) return range;
  throw CommandError("--offset " + text + ": expects " + kOffsetOptionHelp + ". --start and --end take " +
                     admin::kMomentHelp);
}

}  // namespace

admin::OffsetSpec read_position(const std::string& option, const std::string& text) {
  const auto position = read_plain_position(text);
  return position ? *position : admin::parse_offset_spec(option, text);
}

PositionRange read_offset_options(const std::vector<std::string>& values) {
  PositionRange range;
  for (const std::string& text : values) {
    const PositionRange part = read_offset_option(text);
    if ((part.start && range.start) || (part.end && range.end))
      throw CommandError("--offset " + text + ": the start or the end is given twice");
    if (part.start) range.start = part.start, range.shift = part.shift;
    if (part.end) range.end = part.end;
  }
  return range;
}

}  // namespace ottla::cli
