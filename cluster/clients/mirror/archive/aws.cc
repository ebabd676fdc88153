#include "cluster/clients/mirror/archive/aws.h"

#include <algorithm>
#include <cstdlib>
#include <map>

#include "cluster/clients/admin/error.h"
#include "cluster/transport/net/tls.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/base/split.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::mirror {
namespace {

using admin::Error;

std::string aws_variable(const std::string& name, const std::string& otherwise = "") {
  const char* value = std::getenv(name.c_str());
  return value == nullptr || *value == '\0' ? otherwise : value;
}

std::string read_named_file(const std::string& path) {
  const auto text = read_user_file(path, limits::kPropertiesSizeMax);
  if (!text.ok()) throw Error(ErrorCode::invalid_argument, text.error());
  return *text;
}

// The settings of AWS_PROFILE in the shared file "credentials" or "config". A file that cannot be read has none.
std::map<std::string, std::string> read_profile(const std::string& variable, const std::string& name) {
  const auto text =
      read_user_file(aws_variable(variable, aws_variable("HOME") + "/.aws/" + name), limits::kPropertiesSizeMax);
  const std::string profile = aws_variable("AWS_PROFILE", "default");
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

AwsCredentials credentials_from_json(const std::string& text) {
  const auto json = parse_json(text);
  const auto member = [&](std::string_view name) {
    return json.ok() && json->find(name) != nullptr ? json->find(name)->text() : "";
  };
  return {member("AccessKeyId"), member("SecretAccessKey"), member("Token")};
}

}  // namespace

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

AwsEnvironment::AwsEnvironment(std::function<bool()> is_cancelled) : is_cancelled_(std::move(is_cancelled)) {
  region_ = aws_variable("AWS_REGION",
                         aws_variable("AWS_DEFAULT_REGION", read_profile("AWS_CONFIG_FILE", "config")["region"]));
  if (region_.empty()) region_ = "us-east-1";
}

std::string AwsEnvironment::endpoint(std::string_view service) {
  return aws_variable("AWS_ENDPOINT_URL_" + std::string(service),
                      aws_variable("AWS_ENDPOINT_URL", read_profile("AWS_CONFIG_FILE", "config")["endpoint_url"]));
}

std::unique_ptr<HttpClient> AwsEnvironment::connect(const std::string& url, bool may_use_proxy) {
  auto parsed = HttpUrl::parse(url);
  if (!parsed.ok()) throw Error(ErrorCode::invalid_argument, "invalid AWS endpoint: " + parsed.error());
  HttpClient::Options options{.url = std::move(*parsed), .may_use_proxy = may_use_proxy};
  if (const std::string bundle = aws_variable("AWS_CA_BUNDLE"); !bundle.empty() && options.url.is_tls) {
    auto tls = TlsClient::make({.trusted = read_named_file(bundle)});
    if (!tls.ok()) throw Error(ErrorCode::invalid_argument, "AWS_CA_BUNDLE: " + tls.error());
    options.tls = std::move(*tls);
  }
  return std::make_unique<HttpClient>(std::move(options));
}

std::string AwsEnvironment::fetch(HttpClient& server, const HttpRequest& request, Duration limit) const {
  auto response = server.send(request, limit, true, is_cancelled_);
  if (!response.ok()) throw Error(ErrorCode::transport, "cannot get credentials from " + response.error().text);
  if (response->status == 200) return std::move(response->body);
  const std::vector<std::string> codes = xml_texts(response->body, "Code");
  throw Error(response->status >= 500 ? ErrorCode::transport : ErrorCode::sasl_authentication_failed,
              "cannot get credentials from " + server.url().text() + ": status " + std::to_string(response->status) +
                  (codes.empty() ? "" : ", " + codes[0]));
}

AwsCredentials AwsEnvironment::assume_role(const std::string& token_file) const {
  const std::string other = endpoint("STS");
  const std::string form =
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + percent_encode(aws_variable("AWS_ROLE_ARN")) +
      "&RoleSessionName=" + percent_encode(aws_variable("AWS_ROLE_SESSION_NAME", "ottla")) +
      "&WebIdentityToken=" + percent_encode(trim_whitespace(read_named_file(token_file)));
  const std::string xml =
      fetch(*connect(other.empty() ? "https://sts." + region_ + ".amazonaws.com" : other),
            {"POST", "/", {{"content-type", "application/x-www-form-urlencoded"}}, form}, Duration::from_s(20));
  const auto text = [&](std::string_view name) { return xml_texts(xml, name).empty() ? "" : xml_texts(xml, name)[0]; };
  return {text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken")};
}

// ECS and EKS Pod Identity. The token goes without TLS only to the agents' own addresses.
AwsCredentials AwsEnvironment::ask_container_agent(const std::string& url) const {
  const auto parsed = HttpUrl::parse_with_target(url);
  if (!parsed.ok()) throw Error(ErrorCode::invalid_argument, "AWS_CONTAINER_CREDENTIALS_FULL_URI: " + parsed.error());
  const auto& [server, target] = *parsed;
  if (!server.is_tls && !is_loopback(server.host) && server.host != "169.254.170.2" &&
      server.host != "169.254.170.23" && server.host != "fd00:ec2::23") {
    throw Error(ErrorCode::invalid_argument, "AWS_CONTAINER_CREDENTIALS_FULL_URI names " + server.text() +
                                                 "; expects https, loopback, or the address of the ECS or EKS agent");
  }
  const std::string file = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  const std::string token = file.empty() ? aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN") : read_named_file(file);
  HttpRequest request{"GET", target};
  if (!token.empty()) request.headers.push_back({"authorization", std::string(trim_whitespace(token))});
  return credentials_from_json(fetch(*connect(server.text(), false), request, Duration::from_s(5)));
}

AwsCredentials AwsEnvironment::ask_instance() const {
  constexpr Duration kLimit = Duration::from_s(2);
  const auto server = connect(aws_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254"), false);
  std::string token;
  try {
    token = fetch(*server, {"PUT", "/latest/api/token", {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}}, kLimit);
  } catch (const Error&) {
    return {};  // this is no instance of EC2
  }
  HttpRequest request{"GET", "/latest/meta-data/iam/security-credentials/", {{"x-aws-ec2-metadata-token", token}}};
  request.target += trim_whitespace(fetch(*server, request, kLimit));  // the name of the role
  return credentials_from_json(fetch(*server, request, kLimit));
}

AwsCredentials AwsEnvironment::find_credentials() const {
  if (const std::string key = aws_variable("AWS_ACCESS_KEY_ID"); !key.empty())
    return {key, aws_variable("AWS_SECRET_ACCESS_KEY"), aws_variable("AWS_SESSION_TOKEN")};
  if (const std::string file = aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE"); !file.empty()) return assume_role(file);
  if (auto profile = read_profile("AWS_SHARED_CREDENTIALS_FILE", "credentials"); profile.contains("aws_access_key_id"))
    return {profile["aws_access_key_id"], profile["aws_secret_access_key"], profile["aws_session_token"]};
  if (const std::string path = aws_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); !path.empty())
    return ask_container_agent("http://169.254.170.2" + path);
  if (const std::string url = aws_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"); !url.empty())
    return ask_container_agent(url);
  return aws_variable("AWS_EC2_METADATA_DISABLED") == "true" ? AwsCredentials() : ask_instance();
}

AwsCredentials AwsEnvironment::credentials() {
  const std::lock_guard lock(mutex_);
  if (credentials_ && monotonic_now() - found_at_ < Duration::from_s(120)) return *credentials_;
  try {
    AwsCredentials found = find_credentials();
    if (found.access_key.empty() || found.secret_key.empty()) {
      throw Error(
          ErrorCode::sasl_authentication_failed,
          "there are no S3 credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, in AWS_WEB_IDENTITY_TOKEN_FILE, "
          "in ~/.aws/credentials, at the container agent, or in the instance metadata");
    }
    credentials_ = std::move(found);
  } catch (const Error&) {
    if (!credentials_) throw;  // otherwise the last ones serve until S3 refuses them
  }
  found_at_ = monotonic_now();
  return *credentials_;
}

}  // namespace ottla::mirror
