// What a client of S3 needs from AWS's conventions: its settings, its credentials, and Signature Version 4.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "cluster/transport/http/client.h"

namespace ottla::mirror {

struct AwsCredentials {
  std::string access_key{};
  std::string secret_key{};
  std::string session_token{};
};

struct AwsScope {
  std::string region;
  std::string service;
};

// The value of the Authorization header. `request` has all headers that are signed, x-amz-date among them, and `host` is
// signed too. Its target is encoded as percent_encode() does, with the parameters in the order of their names.
std::string sign_v4(const HttpRequest& request, const std::string& host, const std::string& payload_hash,
                    const AwsScope& scope, const AwsCredentials& credentials);

// The texts of all elements with this name. S3's responses are so regular that they need no parser.
std::vector<std::string> xml_texts(std::string_view xml, std::string_view name);

// Reads the variables AWS_* and the shared files when it is made. Its functions throw an admin::Error without secrets.
class AwsEnvironment {
 public:
  explicit AwsEnvironment(std::function<bool()> is_cancelled);

  [[nodiscard]] const std::string& region() const { return region_; }
  // Returns the configured endpoint URL, as for a provider other than AWS, or an empty string if there is none.
  [[nodiscard]] static std::string endpoint(std::string_view service);
  // A client that trusts AWS_CA_BUNDLE, if that is set.
  [[nodiscard]] static std::unique_ptr<HttpClient> connect(const std::string& url, bool may_use_proxy = true);
  // Any thread may call it. It looks for them again every two minutes, because most kinds expire.
  AwsCredentials credentials();

 private:
  [[nodiscard]] AwsCredentials find_credentials() const;
  [[nodiscard]] AwsCredentials assume_role(const std::string& token_file) const;
  [[nodiscard]] AwsCredentials ask_container_agent(const std::string& url) const;
  [[nodiscard]] AwsCredentials ask_instance() const;
  [[nodiscard]] std::string fetch(HttpClient& server, const HttpRequest& request, Duration limit) const;

  const std::function<bool()> is_cancelled_;
  std::string region_;
  std::mutex mutex_;  // guards the two below
  std::optional<AwsCredentials> credentials_;
  Instant found_at_;
};

}  // namespace ottla::mirror
