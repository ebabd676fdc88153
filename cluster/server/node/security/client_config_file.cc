#include "cluster/server/node/security/client_config_file.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string_view>

#include "core/foundation/model/limits/certificates.h"
#include "core/foundation/os/file_descriptor.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

constexpr std::string_view kTrustedPemKey = "\nssl.truststore.certificates=";

std::string in_one_line(const std::string& pem) {
  std::string line;
  for (const char letter : pem) line += letter == '\n' ? std::string("\\n") : std::string(1, letter);
  return line;
}

std::string trust_lines(const ClientConfigFile& config) {
  if (config.trusted.empty() && config.trusted_pem.empty()) return "";
  if (config.trusted_pem.empty()) return "ssl.truststore.type=PEM\nssl.truststore.location=" + config.trusted + "\n";
  return "ssl.truststore.type=PEM" + std::string(kTrustedPemKey) + in_one_line(config.trusted_pem) + "\n";
}

}  // namespace

std::string text_of(const ClientConfigFile& config) {
  return "# The client settings of the user " + config.user +
         ". Java's clients, `ottla --command-config` and ottla.connect(config=...) read this file.\n"
         "bootstrap.servers=" +
         config.address + "\nsecurity.protocol=" + (config.is_encrypted ? "SASL_SSL" : "SASL_PLAINTEXT") + "\n" +
         trust_lines(config) + config.settings +
         "sasl.mechanism=SCRAM-SHA-512\n"
         "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"" +
         config.user + "\" password=\"" + config.password + "\";\n";
}

std::string librdkafka_text_of(const ClientConfigFile& config) {
  return "bootstrap.servers=" + config.address +
         "\nsecurity.protocol=" + (config.is_encrypted ? "SASL_SSL" : "SASL_PLAINTEXT") + "\n" +
         (config.trusted.empty() ? "" : "ssl.ca.location=" + config.trusted + "\n") +
         "sasl.mechanism=SCRAM-SHA-512\nsasl.username=" + config.user + "\nsasl.password=" + config.password + "\n";
}

std::optional<std::string> with_trusted_pem(const std::string& text, const std::string& pem) {
  const size_t key = text.find(kTrustedPemKey);
  if (key == text.npos) return std::nullopt;
  const size_t begin = key + kTrustedPemKey.size();
  const size_t end = std::min(text.find_first_of("\r\n", begin), text.size());
  if (text[end - 1] == '\\') return std::nullopt;  // somebody has continued the value in the next line
  return text.substr(0, begin) + in_one_line(pem) + text.substr(end);
}

std::string address_list(const std::vector<std::string>& addresses) {
  std::string list;
  size_t count = 0;
  for (auto at = addresses.begin(); at != addresses.end() && count < limits::kClientFileAddressesMax; ++at) {
    if (std::find(addresses.begin(), at, *at) == at) list += (count++ == 0 ? "" : ",") + *at;
  }
  return list;
}

std::optional<std::string> with_addresses(const std::string& text, const std::string& addresses) {
  constexpr std::string_view kKey = "\nbootstrap.servers=";
  const size_t key = text.find(kKey);
  if (key == text.npos) return std::nullopt;
  const size_t begin = key + kKey.size();
  const std::string before = text.substr(begin, text.find_first_of("\r\n", begin) - begin);
  const auto first = [](const std::string& list) { return list.substr(0, list.find(',')); };
  if (before == addresses || first(before) != first(addresses) || before.ends_with('\\')) return std::nullopt;
  return std::string(text).replace(begin, before.size(), addresses);
}

std::string make_password(Entropy& entropy) {
  constexpr std::string_view kLetters = "ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnpqrstuvwxyz23456789";
  std::string password;
  while (password.size() < 24) {
    uint8_t byte = 0;
    entropy.fill({&byte, 1});
    if (byte < 256 / kLetters.size() * kLetters.size()) password += kLetters[byte % kLetters.size()];
  }
  return password;
}

Result<void, std::string> write_secret(const std::string& path, const std::string& text) {
  const std::string next = path + ".tmp";
  const auto failure = [&] { return Failure("cannot write " + path + ": " + std::strerror(errno)); };
  (void)::unlink(next.c_str());  // an interrupted attempt has left it
  const FileDescriptor file(::open(next.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (!file.is_open()) return failure();
  const ssize_t size = retry_interrupted([&] { return ::write(file.number(), text.data(), text.size()); });
  if (size >= 0 && size != static_cast<ssize_t>(text.size())) errno = ENOSPC;
  if (size != static_cast<ssize_t>(text.size()) || os::sync_file(file.number()) != 0) return failure();
  if (std::rename(next.c_str(), path.c_str()) != 0) return failure();
  const std::string parent = path.substr(0, path.rfind('/') + 1);
  const FileDescriptor directory(::open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.is_open() || os::sync_file(directory.number()) != 0) return failure();
  return {};
}

}  // namespace ottla
