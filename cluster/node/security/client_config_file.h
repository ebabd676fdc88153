// The files with which people's programs log in. Nobody but their owner may read them, from their creation on.
#pragma once

#include <string>

#include "core/base/entropy.h"
#include "core/base/result.h"

namespace ottla {

struct ClientConfigFile {
  std::string user;
  std::string password;
  std::string address;  // "host:port"
  bool is_encrypted = true;
  std::string trusted{};      // the file of PEM with what vouches for the nodes; empty: the system knows it
  std::string trusted_pem{};  // the same as text, which the file for Java contains instead of the path
  std::string settings{};     // further lines
};
// In the syntax of Java's clients, which `ottla --config` reads, too.
std::string text_of(const ClientConfigFile& login);
// The same for librdkafka and what is built on it, such as kcat.
std::string librdkafka_text_of(const ClientConfigFile& login);

// 24 letters and digits, which need no quotes anywhere.
std::string make_password(Entropy& entropy);

// Writes a file as a whole, so that a reader finds all of it or what was there before.
Result<void, std::string> write_secret(const std::string& path, const std::string& text);

}  // namespace ottla
