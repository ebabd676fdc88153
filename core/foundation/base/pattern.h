// Regular expressions over names, in RE2's syntax. A consumer's subscription uses one to say which topics it means.
//
//   const auto orders = Pattern::compile("orders-(eu|us)\\d{2}", bounds);
//   if (orders.ok() && orders->matches("orders-eu07")) ...
//
// A match takes time linear in the length of the name, whatever the expression. It follows all NFA states at once, so
// it never backtracks. Bounds limits what compiling may cost.
//
// RE2 itself would bring threads, locks and global variables into core; what subscriptions need of it is 500 lines.
//
// An expression must match the whole name, as if it stood between \A and \z. Names are ASCII. A name with any other
// byte matches nothing, and parts of an expression that mean other characters are accepted but never match.
//
//   literals, . , [a-z], [^...], [[:alpha:]], \d \w \s \D \W \S, \t \n \r \f \v \a, \123, \x7F, \x{10FFFF}, \Q...\E
//   xy, x|y, (x), (?:x), (?P<name>x), (?<name>x), (?i) (?s) (?m) (?U) and (?i:x), each of them off behind a -
//   x*, x+, x?, x{n}, x{n,}, x{n,m} and their lazy forms, which mean the same here; ^, $, \A, \z, \b, \B
//
// \p{...} has the classes of letters, digits and punctuation. \C is refused, as are back references and look-around.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/result.h"

namespace ottla {

struct PatternError {
  std::string text;  // what is wrong and where: "a group is not closed, at 4"
};

class Pattern {
 public:
  struct Bounds {
    size_t text_size_max = 0;
    size_t program_size_max = 0;  // instructions, which counted repetitions multiply
    int depth_max = 0;            // groups within groups
  };
  static constexpr int kRepeatMax = 1000;  // RE2's

  static Result<Pattern, PatternError> compile(std::string_view text, const Bounds& bounds);

  [[nodiscard]] bool matches(std::string_view name) const;
  // Subtracts its work from `steps_left`, and gives up when that is negative. The result means nothing then.
  [[nodiscard]] bool matches(std::string_view name, int64_t& steps_left) const;
  static constexpr int64_t kStepsPerWork = 200;  // for a TurnBudget
  [[nodiscard]] size_t program_size() const { return program_.size(); }

  // The set of characters that match one place of an expression.
  struct Set {
    uint64_t bits[2] = {0, 0};

    [[nodiscard]] constexpr bool has(uint8_t c) const { return c < 128 && (bits[c >> 6] >> (c & 63) & 1) != 0; }
    constexpr void add(uint32_t first, uint32_t last) {  // characters above ASCII are ignored
      for (uint32_t c = first; c <= last && c < 128; ++c) bits[c >> 6] |= uint64_t{1} << (c & 63);
    }
    constexpr void add(const Set& other) {
      bits[0] |= other.bits[0];
      bits[1] |= other.bits[1];
    }
    void add_other_case();
    [[nodiscard]] constexpr Set inverted() const { return {{~bits[0], ~bits[1]}}; }
    friend bool operator==(const Set&, const Set&) = default;
  };

 private:
  friend class PatternCompiler;

  enum class Op : uint8_t {
    take,
    fork,
    jump,
    text_begin,
    text_end,
    line_begin,
    line_end,
    word_boundary,
    no_word_boundary,
    match
  };
  struct Instruction {
    Op op;
    uint32_t to = 0;           // fork and jump: the next instruction; take: the set
    uint32_t alternative = 0;  // fork: the second branch
  };
  // The instructions that wait for the next character, each at most once.
  class ThreadList;

  std::vector<Instruction> program_;
  std::vector<Set> sets_;
};

}  // namespace ottla
