// What a client of S3 needs from AWS's conventions: its settings, its credentials, and Signature Version 4.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "cluster/transport/http/client.h"
#include "core/foundation/io/bucket.h"

namespace ottla {

struct AwsCredentials {
  std::string access_key{};
  std::string secret_key{};
  std::string session_token{};

  // Makes a server's text fit for a log: short, printable, and without these credentials.
  [[nodiscard]] std::string hidden_in(std::string text) const;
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
// Returns the first of them, or an empty string.
std::string xml_text(std::string_view xml, std::string_view name);

// It copies the variables AWS_* when it is made, because a program that embeds a node may change its environment at any
// time. Any thread may call it. Its errors contain no secrets.
class AwsEnvironment {
 public:
  AwsEnvironment();

  [[nodiscard]] const std::string& region() const { return region_; }
  // Returns the configured endpoint URL, as for a provider other than AWS, or an empty string if there is none.
  [[nodiscard]] std::string endpoint(std::string_view service) const;
  // Makes a client that trusts AWS_CA_BUNDLE, if that is set.
  [[nodiscard]] BucketResult<std::unique_ptr<HttpClient>> connect(HttpClient::Options options) const;
  // It looks for them again every two minutes, because most kinds expire.
  BucketResult<AwsCredentials> credentials(const Bucket::Cancelled& cancelled);

 private:
  using Found = BucketResult<AwsCredentials>;

  [[nodiscard]] std::string variable(const std::string& name, const std::string& otherwise = "") const;
  [[nodiscard]] std::map<std::string, std::string> read_profile(const std::string& path_variable,
                                                                const std::string& name) const;
  [[nodiscard]] Found find_credentials(const Bucket::Cancelled& cancelled) const;
  [[nodiscard]] Found assume_role(const std::string& token_file, const Bucket::Cancelled& cancelled) const;
  [[nodiscard]] Found ask_container_agent(const std::string& url, const Bucket::Cancelled& cancelled) const;
  [[nodiscard]] Found ask_instance(const Bucket::Cancelled& cancelled) const;
  [[nodiscard]] BucketResult<std::unique_ptr<HttpClient>> connect(const std::string& url, bool may_use_proxy) const;

  std::map<std::string, std::string> variables_;
  std::string region_;
  std::mutex mutex_;  // guards everything below
  std::condition_variable search_ended_;
  bool is_searching_ = false;
  Instant next_search_;
  std::optional<AwsCredentials> credentials_;
  BucketError search_error_;
};

}  // namespace ottla
