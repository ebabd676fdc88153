// Client configuration files with a user's credentials. Nobody but their owner may read them, from their creation on.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/result.h"

namespace ottla {

struct ClientConfigFile {
  std::string user;
  std::string password;
  std::string address;  // "host:port,host:port"
  bool is_encrypted = true;
  std::string trusted{};  // the PEM file with the CA of the nodes; empty: the system's trust store
  // The content of the `trusted` file. The configuration for Java contains it instead of the path.
  std::string trusted_pem{};
  std::string settings{};  // further lines
};
// In the syntax of Java's clients, which `ottla --command-config` reads, too.
std::string text_of(const ClientConfigFile& config);
// Returns the configuration in the syntax of librdkafka, and of the tools that are built on it, such as kcat.
std::string librdkafka_text_of(const ClientConfigFile& config);

// The text of a file for Java's clients with other certificates to trust; nothing if it does not contain any.
std::optional<std::string> with_trusted_pem(const std::string& text, const std::string& pem);

// The value of bootstrap.servers: the first few different addresses, so that a client connects while a node is down.
std::string address_list(const std::vector<std::string>& addresses);
// The text of a file with these addresses. Nothing if it has them already, or if its own list does not begin with the
// same address, because somebody has edited it.
std::optional<std::string> with_addresses(const std::string& text, const std::string& addresses);

// 24 letters and digits, which need no quotes anywhere.
std::string make_password(Entropy& entropy);

// Writes a file atomically, readable only by its owner.
Result<void, std::string> write_secret(const std::string& path, const std::string& text);

}  // namespace ottla
