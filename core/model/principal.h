// The identity of a client: a type and a name, written "User:alice".
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

namespace ottla {

struct Principal {
  std::string type;
  std::string name;

  // A client that did not authenticate, as on every PLAINTEXT connection.
  static Principal anonymous() { return {"User", "ANONYMOUS"}; }
  // All principals of the type, in ACLs: "User:*".
  static Principal everyone() { return {"User", "*"}; }

  // Reads "type:name"; the name may contain colons. Nothing when a part is empty or the text is too long.
  static std::optional<Principal> parse(std::string_view text);

  [[nodiscard]] std::string text() const { return type + ":" + name; }
  // The name under which a client takes turns with others, and shares memory. Anonymous clients differ by their host.
  [[nodiscard]] std::string account_name(std::string_view host) const {
    return *this == anonymous() ? text() + "@" + std::string(host) : text();
  }
  friend auto operator<=>(const Principal&, const Principal&) = default;
};

}  // namespace ottla
