// The identity of a client: a type and a name, written "User:alice".
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ottla {

struct Principal {
  std::string type;
  std::string name;
  // The groups that its token names, each followed by a line feed. An ACL names one as "Group:billing". They are no part
  // of the identity, so comparisons and text() leave them out.
  std::string groups{};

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
  // The name, or nothing for an anonymous client.
  [[nodiscard]] std::string_view known_name() const { return name == "ANONYMOUS" ? std::string_view() : name; }
  // Whether `other` is this principal, or one of its groups.
  [[nodiscard]] bool matches(const Principal& other) const;

  friend bool operator==(const Principal& a, const Principal& b) { return a.name == b.name && a.type == b.type; }
};

}  // namespace ottla
