#include "cluster/schema/json_schema/regex.h"

#include <re2/re2.h>

#include <algorithm>
#include <charconv>

#include "cluster/schema/json_schema/values.h"
#include "core/foundation/model/limits/schema_formats.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::json_schema {

namespace {

// Rewrites what ECMA-262 and RE2 spell or understand differently.
class RegexTranslator {
 public:
  explicit RegexTranslator(std::string_view text) : rest_(text) {}

  std::string translate() {
    while (!rest_.empty()) {
      if (skip("\\")) {
        escape();
      } else if (is_in_class_) {
        is_in_class_ = rest_[0] != ']';
        if (rest_[0] == '[') out_ += '\\';
        copy();
      } else if (skip("[^]")) {
        out_ += "(?s:.)";
      } else if (skip("[]")) {
        out_ += R"([^\x00-\x{10FFFF}])";
      } else if (skip(".")) {
        out_ += has_flags_ ? "." : R"([^\n\r\x{2028}\x{2029}])";
      } else if (rest_.starts_with("(?<") && !rest_.starts_with("(?<=") && !rest_.starts_with("(?<!")) {
        out_ += take_through('>').ends_with('>') ? "(?:" : "(?<";
      } else {
        has_flags_ |= rest_.starts_with("(?s") || rest_.starts_with("(?is");
        is_in_class_ = rest_[0] == '[';
        copy();
      }
    }
    return std::move(out_);
  }

 private:
  bool skip(std::string_view text) {
    const bool found = rest_.starts_with(text);
    if (found) rest_.remove_prefix(text.size());
    return found;
  }
  void copy() {
    out_ += rest_[0];
    rest_.remove_prefix(1);
  }
  std::string_view take_through(char last) {
    const std::string_view taken = rest_.substr(0, std::min(rest_.find(last), rest_.size() - 1) + 1);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  // Reads uXXXX.
  std::optional<uint32_t> code_unit() {
    uint32_t unit = 0;
    if (rest_.size() < 5 || rest_[0] != 'u') return std::nullopt;
    if (std::from_chars(rest_.data() + 1, rest_.data() + 5, unit, 16).ptr != rest_.data() + 5) return std::nullopt;
    rest_.remove_prefix(5);
    return unit;
  }
  void character(uint32_t code) {
    char digits[8];
    out_.append("\\x{").append(digits, std::to_chars(digits, std::end(digits), code, 16).ptr) += '}';
  }
  void ranges(std::string_view text) {
    out_.append(is_in_class_ ? "" : "[").append(text).append(is_in_class_ ? "" : "]");
  }

  void property() {
    constexpr std::pair<std::string_view, std::string_view> kShortNames[] = {{"Letter}", "L}"},
                                                                             {"Lowercase_Letter}", "Ll}"},
                                                                             {"Uppercase_Letter}", "Lu}"},
                                                                             {"Mark}", "M}"},
                                                                             {"Number}", "N}"},
                                                                             {"Decimal_Number}", "Nd}"},
                                                                             {"digit}", "Nd}"},
                                                                             {"Punctuation}", "P}"},
                                                                             {"Symbol}", "S}"},
                                                                             {"Separator}", "Z}"},
                                                                             {"Script=", ""},
                                                                             {"sc=", ""}};
    out_ += '\\';
    copy();
    copy();
    for (const auto& [name, short_name] : kShortNames) {
      if (!skip(name)) continue;
      out_ += short_name;
      return;
    }
  }

  void escape() {
    if (skip("s")) {
      ranges(R"(\t-\r \xa0\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}-\x{feff})");
    } else if (skip("S")) {
      ranges(R"(\x00-\x08\x0e-\x1f!-\x9f\xa1-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027}\x{202a}-\x{202e})"
             R"(\x{2030}-\x{205e}\x{2060}-\x{2fff}\x{3001}-\x{fefe}\x{ff00}-\x{10ffff})");
    } else if (skip("u{")) {
      out_ += "\\x{";
    } else if (const auto unit = code_unit()) {
      const std::string_view before = rest_;
      const uint32_t low = *unit >> 10 == 0x36 && skip("\\") ? code_unit().value_or(0) : 0;
      const bool is_pair = low >> 10 == 0x37;
      if (!is_pair) rest_ = before;
      character(is_pair ? 0x10000 + ((*unit & 0x3ff) << 10 | (low & 0x3ff)) : *unit);
    } else if (is_in_class_ && skip("b")) {
      character('\b');
    } else if (rest_.size() >= 2 && rest_[0] == 'c') {
      character(static_cast<uint32_t>(rest_[1] & 31));
      rest_.remove_prefix(2);
    } else if (rest_.starts_with("p{") || rest_.starts_with("P{")) {
      property();
    } else {
      out_ += '\\';
      if (!rest_.empty()) copy();
    }
  }

  std::string_view rest_;
  std::string out_;
  bool is_in_class_ = false;
  bool has_flags_ = false;  // that let a dot match the end of a line
};

std::string literal_prefix(std::string_view text) {
  if (!text.starts_with('^') || text.find('|') != std::string_view::npos) return {};
  text.remove_prefix(1);
  size_t size = std::min(text.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-:/@"),
                         text.size());
  // A repetition may follow the last letter, also behind flags or an empty quotation.
  if (size > 0 && size < text.size() && std::string_view("$+[.").find(text[size]) == std::string_view::npos) --size;
  return std::string(text.substr(0, size));
}

// RE2 writes out what a pattern repeats. These are at least the sum and the product of its counts.
struct Repetitions {
  size_t sum = 0;
  size_t product = 1;
};

Repetitions repetitions_in(std::string_view text) {
  constexpr size_t kCountMax = 1000;  // RE2's, also for the product of nested counts
  Repetitions found;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '{') continue;
    size_t count = 1;
    const char* end = text.data() + text.size();
    const char* after = std::from_chars(text.data() + at + 1, end, count).ptr;
    if (after != end && *after == ',') std::from_chars(after + 1, end, count);
    count = std::clamp<size_t>(count, 1, kCountMax);
    found.sum += count;
    found.product = std::min(found.product * count, kCountMax);
  }
  return found;
}

// In ^[a-z].{0,999}$ a search reaches the first count at one offset only, so it is in one of its copies at a time.
// Returns what follows such a count, or else the whole text.
std::string_view after_anchored_count(std::string_view text) {
  if (!text.starts_with('^')) return text;
  const auto is_among = [](char c, std::string_view set) { return set.find(c) != std::string_view::npos; };
  bool is_in_class = false;
  for (size_t at = 1; at + 1 < text.size(); ++at) {
    if (text[at] == '\\') {
      if (is_among(text[++at], "QcbBAz")) break;
      if (is_among(text[at], "pP") && text.substr(at + 1).starts_with('{')) {
        at = std::min(text.find('}', at), text.size());
      }
    } else if (is_in_class || text[at] == '[') {
      is_in_class = text[at] != ']';
    } else if (text[at] == '{') {
      return text.substr(at + 1);
    } else if (is_among(text[at], "(|*+?^$")) {
      break;
    }
  }
  return text;
}

// RE2 keeps the syntax tree of a pattern, and its own limit does not count that.
size_t syntax_tree_size(std::string_view text) {
  constexpr size_t kNodeSize = 128;
  constexpr size_t kUnicodeClassSize = 8192;
  size_t size = text.size() * kNodeSize;
  for (size_t at = 1; at < text.size(); ++at) {
    if (text[at - 1] == '\\' && (text[at] == 'p' || text[at] == 'P')) size += kUnicodeClassSize;
  }
  return size;
}

}  // namespace

Regex::Regex(std::string_view text, size_t& memory_left, SchemaBudget& budget) : text_(text) {
  constexpr size_t kMemoryPerByte = 1024;  // a class such as \pL is large, and slow to build
  constexpr size_t kSmallMemory = 32 * limits::kKiB;
  constexpr int kSmallProgramSizeMax = 80;  // the states of a larger one would not fit into that cache
  const Repetitions repetitions = repetitions_in(text);
  const size_t size = text.size() + repetitions.sum;
  std::string why = "the schema's patterns are too many or too large";
  // RE2 fills what its program leaves of the memory with a cache, so a pattern gets much only if it needs that.
  for (size_t memory : {limits::kJsonSchemaPatternMemoryMin, limits::kJsonSchemaPatternMemoryMax}) {
    const size_t cost = std::max(memory, size * kMemoryPerByte);
    if (size > limits::kJsonSchemaPatternSizeMax || cost > memory_left) break;
    memory_left -= cost;
    const size_t tree_size = syntax_tree_size(text);
    if (!budget.has_room(tree_size + 3 * memory) || !budget.spend(tree_size / 2 + size * size / 8)) break;
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_max_mem(static_cast<int64_t>(memory));
    auto program = std::make_unique<RE2>(RegexTranslator(text).translate(), options);
    if (program->ok() && program->ProgramSize() <= kSmallProgramSizeMax &&
        budget.spend(tree_size / 2 + size * size / 8)) {
      options.set_max_mem(kSmallMemory);
      if (auto small = std::make_unique<RE2>(program->pattern(), options); small->ok()) {
        program = std::move(small);
        memory = kSmallMemory;
      }
    }
    if (program->ok()) {
      budget.spend(16 * static_cast<size_t>(program->ProgramSize()));
      budget.reserve(tree_size + memory);
      const size_t copies = repetitions_in(after_anchored_count(text)).product;
      width_ = std::min(static_cast<size_t>(program->ProgramSize()), text.size() * copies);
      program_ = std::move(program);
      prefix_ = literal_prefix(text);
      return;
    }
    if (program->error_code() == RE2::ErrorPatternTooLarge && budget.spend(memory / 2)) continue;
    why = abridged(program->error()) + "; expects no look-around, no back reference and no count above 1000";
    break;
  }
  why_not_running_ = "the pattern " + in_quotes(text) + " cannot be run: " + why;
  budget.keep(kMapEntrySize + sizeof(Regex) + heap_size(text_) + heap_size(why_not_running_));
}

Regex::~Regex() = default;

bool Regex::is_found_in(std::string_view subject) const {
  return program_->Match({subject.data(), subject.size()}, 0, subject.size(), RE2::UNANCHORED, nullptr, 0);
}

// At worst each byte visits all positions, each in some 5 ns. Nearly always it takes one look into a table.
size_t Regex::step_count(std::string_view subject) const { return 2 + subject.size() * width_ / 8; }

bool Regex::excludes(const Regex& other) const {
  return !prefix_.starts_with(other.prefix_) && !other.prefix_.starts_with(prefix_);
}

}  // namespace ottla::json_schema
