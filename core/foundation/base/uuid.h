// A 128-bit id, printed as Kafka prints it: URL-safe base64 without padding, 22 characters.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/entropy.h"

namespace ottla {

struct Uuid {
  std::array<uint8_t, 16> bytes{};

  static constexpr Uuid zero() { return {}; }
  // A random id (version 4). Never one that Kafka reserves, nor one whose text starts with '-', which command lines
  // misread.
  static Uuid random(Entropy& entropy);
  static std::optional<Uuid> parse(std::string_view text);

  [[nodiscard]] std::string text() const;
  [[nodiscard]] constexpr bool is_zero() const { return *this == zero(); }
  friend constexpr auto operator<=>(const Uuid&, const Uuid&) = default;
};

}  // namespace ottla
