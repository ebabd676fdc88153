#include "cluster/transport/bucket/aws.h"

#include <algorithm>
#include <cstdlib>

#include "cluster/transport/net/tls.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/printable.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/base/split.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

constexpr const char* kAwsVariables[] = {"AWS_ACCESS_KEY_ID",
                                         "AWS_CA_BUNDLE",
                                         "AWS_CONFIG_FILE",
                                         "AWS_CONTAINER_AUTHORIZATION_TOKEN",
                                         "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
                                         "AWS_CONTAINER_CREDENTIALS_FULL_URI",
                                         "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
                                         "AWS_DEFAULT_REGION",
                                         "AWS_EC2_METADATA_DISABLED",
                                         "AWS_EC2_METADATA_SERVICE_ENDPOINT",
                                         "AWS_ENDPOINT_URL",
                                         "AWS_ENDPOINT_URL_S3",
                                         "AWS_ENDPOINT_URL_STS",
                                         "AWS_PROFILE",
                                         "AWS_REGION",
                                         "AWS_ROLE_ARN",
                                         "AWS_ROLE_SESSION_NAME",
                                         "AWS_SECRET_ACCESS_KEY",
                                         "AWS_SESSION_TOKEN",
                                         "AWS_SHARED_CREDENTIALS_FILE",
                                         "AWS_WEB_IDENTITY_TOKEN_FILE",
                                         "HOME"};

Failure<BucketError> aws_refusal(std::string text) {
  return Failure(BucketError{BucketError::refused, std::move(text)});
}

BucketResult<std::string> read_aws_file(const std::string& path) {
  auto text = read_user_file(path, limits::kPropertiesSizeMax);
  if (!text.ok()) return aws_refusal(text.error());
  return std::move(*text);
}

BucketResult<std::string> fetch_credentials(HttpClient& server, const HttpRequest& request, Duration limit,
                                            const Bucket::Cancelled& cancelled) {
  const std::string failed = "cannot get credentials from ";
  auto response = server.send(request, limit, true, [&] { return cancelled.load(); });
  if (!response.ok()) return Failure(BucketError{BucketError::unavailable, failed + response.error().text});
  if (response->status == 200) return std::move(response->body);
  const std::string code = AwsCredentials().hidden_in(xml_text(response->body, "Code"));
  return Failure(BucketError{response->status >= 500 ? BucketError::unavailable : BucketError::refused,
                             failed + server.url().text() + ": status " + std::to_string(response->status) +
                                 (code.empty() ? "" : ", " + code)});
}

AwsCredentials credentials_from_json(const std::string& text) {
  const auto json = parse_json(text);
  const auto member = [&](std::string_view name) {
    return json.ok() && json->find(name) != nullptr ? json->find(name)->text() : "";
  };
  return {member("AccessKeyId"), member("SecretAccessKey"), member("Token")};
}

}  // namespace

std::string AwsCredentials::hidden_in(std::string text) const {
  constexpr size_t kSecretSizeMin = 6;  // A shorter one would match parts of ordinary words.
  constexpr size_t kTextSizeMax = 400;
  for (const std::string* secret : {&session_token, &secret_key, &access_key}) {
    for (size_t at = 0; secret->size() >= kSecretSizeMin && (at = text.find(*secret, at)) != std::string::npos;)
      text.replace(at, secret->size(), "***");
  }
  return printable(text.substr(0, kTextSizeMax));
}

std::string sign_v4(const HttpRequest& request, const std::string& host, const std::string& payload_hash,
                    const AwsScope& scope, const AwsCredentials& credentials) {
  std::map<std::string, std::string> headers{{"host", host}};
  for (const HttpField& header : request.headers) headers[header.name] = header.value;
  const size_t question = std::min(request.target.find('?'), request.target.size());
  std::string canonical = request.method + "\n" + request.target.substr(0, question) + "\n" +
                          request.target.substr(std::min(question + 1, request.target.size())) + "\n";
  std::string names;
  for (const auto& [name, value] : headers) {
    canonical.append(name).append(":").append(value).append("\n");
    names.append(names.empty() ? "" : ";").append(name);
  }
  canonical += "\n" + names + "\n" + payload_hash;

  const std::string& time = headers.at("x-amz-date");
  const std::string path = time.substr(0, 8) + "/" + scope.region + "/" + scope.service + "/aws4_request";
  const std::string signed_text = "AWS4-HMAC-SHA256\n" + time + "\n" + path + "\n" +
                                  hex_encode(sha2(Sha2::sha256, BytesView::of(canonical)).view());
  std::string key = "AWS4" + credentials.secret_key;
  for (const std::string& part :
       {time.substr(0, 8), scope.region, scope.service, std::string("aws4_request"), signed_text})
    key = hmac(Sha2::sha256, BytesView::of(key), BytesView::of(part)).view().text();
  return "AWS4-HMAC-SHA256 Credential=" + credentials.access_key + "/" + path + ", SignedHeaders=" + names +
         ", Signature=" + hex_encode(BytesView::of(key));
}

std::vector<std::string> xml_texts(std::string_view xml, std::string_view name) {
  const std::string open = "<" + std::string(name) + ">";
  std::vector<std::string> texts;
  for (size_t at = 0; (at = xml.find(open, at)) != std::string_view::npos;) {
    at += open.size();
    texts.emplace_back(xml.substr(at, xml.find('<', at) - at));
  }
  return texts;
}

std::string xml_text(std::string_view xml, std::string_view name) {
  std::vector<std::string> texts = xml_texts(xml, name);
  return texts.empty() ? "" : std::move(texts.front());
}

AwsEnvironment::AwsEnvironment() {
  for (const char* name : kAwsVariables) {
    const char* value = std::getenv(name);
    variables_[name] = value == nullptr ? "" : value;
  }
  region_ = variable("AWS_REGION", variable("AWS_DEFAULT_REGION", read_profile("AWS_CONFIG_FILE", "config")["region"]));
  if (region_.empty()) region_ = "us-east-1";
}

std::string AwsEnvironment::variable(const std::string& name, const std::string& otherwise) const {
  const std::string& value = variables_.at(name);
  return value.empty() ? otherwise : value;
}

// Returns the settings of AWS_PROFILE in the shared file "credentials" or "config". A file that cannot be read has none.
std::map<std::string, std::string> AwsEnvironment::read_profile(const std::string& path_variable,
                                                                const std::string& name) const {
  const auto text = read_aws_file(variable(path_variable, variable("HOME") + "/.aws/" + name));
  const std::string profile = variable("AWS_PROFILE", "default");
  std::map<std::string, std::string> values;
  bool is_wanted = false;
  for (std::string_view rest = text.ok() ? std::string_view(*text) : ""; !rest.empty();) {
    const std::string_view line = trim_whitespace(take_token(rest, '\n'));
    if (line.starts_with('[')) is_wanted = line == "[" + profile + "]" || line == "[profile " + profile + "]";
    if (const auto pair = split_once(line, '='); is_wanted && pair)
      values[std::string(trim_whitespace(pair->first))] = trim_whitespace(pair->second);
  }
  return values;
}

std::string AwsEnvironment::endpoint(std::string_view service) const {
  return variable("AWS_ENDPOINT_URL_" + std::string(service),
                  variable("AWS_ENDPOINT_URL", read_profile("AWS_CONFIG_FILE", "config")["endpoint_url"]));
}

BucketResult<std::unique_ptr<HttpClient>> AwsEnvironment::connect(HttpClient::Options options) const {
  if (const std::string bundle = variable("AWS_CA_BUNDLE"); !bundle.empty() && options.url.is_tls) {
    OTTLA_TRY(std::string trusted, read_aws_file(bundle));
    auto tls = TlsClient::make({.trusted = std::move(trusted)});
    if (!tls.ok()) return aws_refusal("AWS_CA_BUNDLE: " + tls.error());
    options.tls = std::move(*tls);
  }
  return std::make_unique<HttpClient>(std::move(options));
}

BucketResult<std::unique_ptr<HttpClient>> AwsEnvironment::connect(const std::string& url, bool may_use_proxy) const {
  auto parsed = HttpUrl::parse(url);
  if (!parsed.ok()) return aws_refusal("invalid AWS endpoint: " + parsed.error());
  return connect({.url = std::move(*parsed), .may_use_proxy = may_use_proxy});
}

AwsEnvironment::Found AwsEnvironment::assume_role(const std::string& token_file,
                                                  const Bucket::Cancelled& cancelled) const {
  const std::string other = endpoint("STS");
  OTTLA_TRY(const std::string token, read_aws_file(token_file));
  const std::string form =
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + percent_encode(variable("AWS_ROLE_ARN")) +
      "&RoleSessionName=" + percent_encode(variable("AWS_ROLE_SESSION_NAME", "ottla")) +
      "&WebIdentityToken=" + percent_encode(trim_whitespace(token));
  OTTLA_TRY(const auto server, connect(other.empty() ? "https://sts." + region_ + ".amazonaws.com" : other, true));
  const HttpRequest request{"POST", "/", {{"content-type", "application/x-www-form-urlencoded"}}, form};
  OTTLA_TRY(const std::string xml, fetch_credentials(*server, request, Duration::from_s(20), cancelled));
  return AwsCredentials{xml_text(xml, "AccessKeyId"), xml_text(xml, "SecretAccessKey"), xml_text(xml, "SessionToken")};
}

// ECS and EKS Pod Identity. The token goes without TLS only to the agents' own addresses.
AwsEnvironment::Found AwsEnvironment::ask_container_agent(const std::string& url,
                                                          const Bucket::Cancelled& cancelled) const {
  const auto parsed = HttpUrl::parse_with_target(url);
  if (!parsed.ok()) return aws_refusal("AWS_CONTAINER_CREDENTIALS_FULL_URI: " + parsed.error());
  const auto& [server, target] = *parsed;
  if (!server.is_tls && !is_loopback(server.host) && server.host != "169.254.170.2" &&
      server.host != "169.254.170.23" && server.host != "fd00:ec2::23") {
    return aws_refusal("AWS_CONTAINER_CREDENTIALS_FULL_URI names " + server.text() +
                       "; expects https, loopback, or the address of the ECS or EKS agent");
  }
  std::string token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  if (const std::string file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
    OTTLA_TRY(token, read_aws_file(file));
  }
  HttpRequest request{"GET", target};
  if (!token.empty()) request.headers.push_back({"authorization", std::string(trim_whitespace(token))});
  OTTLA_TRY(const auto agent, connect(server.text(), false));
  OTTLA_TRY(const std::string json, fetch_credentials(*agent, request, Duration::from_s(5), cancelled));
  return credentials_from_json(json);
}

AwsEnvironment::Found AwsEnvironment::ask_instance(const Bucket::Cancelled& cancelled) const {
  OTTLA_TRY(const auto server, connect(variable("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254"), false));
  const auto fetch = [&](const HttpRequest& request) {
    return fetch_credentials(*server, request, Duration::from_s(2), cancelled);
  };
  const auto token = fetch({"PUT", "/latest/api/token", {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}});
  if (!token.ok()) return AwsCredentials();  // This is no instance of EC2.
  HttpRequest request{"GET", "/latest/meta-data/iam/security-credentials/", {{"x-aws-ec2-metadata-token", *token}}};
  OTTLA_TRY(const std::string role, fetch(request));
  request.target += trim_whitespace(role);
  OTTLA_TRY(const std::string json, fetch(request));
  return credentials_from_json(json);
}

AwsEnvironment::Found AwsEnvironment::find_credentials(const Bucket::Cancelled& cancelled) const {
  if (const std::string key = variable("AWS_ACCESS_KEY_ID"); !key.empty())
    return AwsCredentials{key, variable("AWS_SECRET_ACCESS_KEY"), variable("AWS_SESSION_TOKEN")};
  if (const std::string file = variable("AWS_WEB_IDENTITY_TOKEN_FILE"); !file.empty())
    return assume_role(file, cancelled);
  if (auto profile = read_profile("AWS_SHARED_CREDENTIALS_FILE", "credentials"); profile.contains("aws_access_key_id"))
    return AwsCredentials{profile["aws_access_key_id"], profile["aws_secret_access_key"], profile["aws_session_token"]};
  if (const std::string path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); !path.empty())
    return ask_container_agent("http://169.254.170.2" + path, cancelled);
  if (const std::string url = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"); !url.empty())
    return ask_container_agent(url, cancelled);
  if (variable("AWS_EC2_METADATA_DISABLED") == "true") return AwsCredentials();
  return ask_instance(cancelled);
}

// One thread searches at a time, which may take seconds. Meanwhile the others use the last credentials. Those also serve
// after a failed search, until S3 refuses them.
BucketResult<AwsCredentials> AwsEnvironment::credentials(const Bucket::Cancelled& cancelled) {
  std::unique_lock lock(mutex_);
  while (is_searching_ && !credentials_) {
    if (cancelled) return Failure(BucketError{BucketError::unavailable, "the search for credentials was cancelled"});
    search_ended_.wait_for(lock, std::chrono::milliseconds(100));
  }
  if (!is_searching_ && monotonic_now() >= next_search_) {
    is_searching_ = true;
    lock.unlock();
    Found found = find_credentials(cancelled);
    if (found.ok() && (found->access_key.empty() || found->secret_key.empty())) {
      found = aws_refusal(
          "there are no S3 credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, in AWS_WEB_IDENTITY_TOKEN_FILE, "
          "in ~/.aws/credentials, at the container agent, or in the instance metadata");
    }
    lock.lock();
    is_searching_ = false;
    if (!cancelled) next_search_ = monotonic_now() + Duration::from_s(found.ok() ? 120 : credentials_ ? 10 : 1);
    found.ok() ? void(credentials_ = std::move(*found)) : void(search_error_ = std::move(found).error());
    search_ended_.notify_all();
  }
  if (credentials_) return *credentials_;
  return Failure(search_error_);
}

}  // namespace ottla
