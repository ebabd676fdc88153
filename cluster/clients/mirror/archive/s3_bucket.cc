#include "cluster/clients/mirror/archive/s3_bucket.h"

#include <algorithm>

#include "cluster/clients/admin/error.h"
#include "cluster/clients/mirror/archive/aws.h"
#include "cluster/clients/mirror/archive/format.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::mirror {
namespace {

class S3Bucket final : public Bucket {
 public:
  S3Bucket(std::string bucket, std::string prefix, std::function<bool()> is_cancelled)
      : bucket_(std::move(bucket)),
        prefix_(std::move(prefix)),
        is_cancelled_(std::move(is_cancelled)),
        aws_(is_cancelled_) {
    std::string endpoint = AwsEnvironment::endpoint("S3");
    // AWS's certificate does not cover the host of a bucket with a dot.
    const bool is_in_host = endpoint.empty() && bucket_.find('.') == std::string::npos;
    if (endpoint.empty())
      endpoint = "https://" + (is_in_host ? bucket_ + "." : "") + "s3." + aws_.region() + ".amazonaws.com";
    root_ = is_in_host ? "/" : "/" + bucket_ + "/";
    http_ = AwsEnvironment::connect(endpoint);
  }

  void put(const std::string& key, const std::string& bytes) override {
    std::array<uint8_t, 4> crc{};
    store_be(crc.data(), crc32c(BytesView::of(bytes)));
    send({"PUT", root_ + prefix_ + key, {{"x-amz-checksum-crc32c", base64_encode(BytesView(crc))}}, bytes}, key);
  }

  std::string get(const std::string& key) override { return send({"GET", root_ + prefix_ + key}, key); }

  std::vector<std::string> list(const std::string& folder, const std::string& after) override {
    const std::string start = prefix_ + folder + "/";
    std::vector<std::string> names;
    // A page may be empty, or have only foreign keys, although more follow.
    for (std::string page; names.empty();) {
      const std::string xml = send({"GET", root_ + "?" + page + "list-type=2&prefix=" + percent_encode(start) +
                                               (after.empty() ? "" : "&start-after=" + percent_encode(start + after))},
                                   folder);
      if (xml.find("<ListBucketResult") == std::string::npos)
        throw admin::Error(ErrorCode::malformed, http_->url().text() + " does not appear to be an S3 endpoint");
      for (const std::string& key : xml_texts(xml, "Key")) {
        if (key.starts_with(start) && is_archive_name(key.substr(start.size())) && key > start + after)
          names.push_back(key.substr(start.size()));
      }
      const std::vector<std::string> next = xml_texts(xml, "NextContinuationToken");
      if (next.empty() || next[0].empty()) break;
      page = "continuation-token=" + percent_encode(next[0]) + "&";
    }
    std::ranges::sort(names);
    return names;
  }

  void remove(const std::string& key) override {
    try {
      send({"DELETE", root_ + prefix_ + key}, key);
    } catch (const admin::Error& error) {
      if (error.code != ErrorCode::resource_not_found) throw;
    }
  }

  [[nodiscard]] std::string url(const std::string& key) const override {
    const std::string whole = "s3://" + bucket_ + "/" + prefix_ + key;
    return key.empty() ? whole.substr(0, whole.size() - 1) : whole;
  }

 private:
  std::string send(HttpRequest request, const std::string& key) {
    const std::string payload_hash = "UNSIGNED-PAYLOAD";  // the checksum of a PUT is signed instead
    const AwsCredentials credentials = aws_.credentials();
    request.headers.push_back({"x-amz-date", compact_time_text(wall_now()).substr(0, 15) + "Z"});
    request.headers.push_back({"x-amz-content-sha256", payload_hash});
    if (!credentials.session_token.empty())
      request.headers.push_back({"x-amz-security-token", credentials.session_token});
    const HttpUrl& server = http_->url();
    const HttpRequest head{request.method, server.prefix + request.target, request.headers};
    request.headers.push_back(
        {"authorization", sign_v4(head, server.authority(), payload_hash, {aws_.region(), "s3"}, credentials)});

    const Duration limit = Duration::from_s(key.starts_with(kObjectsFolder) ? 120 : 30);
    auto response = http_->send(request, limit, true, is_cancelled_);
    if (!response.ok()) {
      const bool is_final =
          response.error().kind == HttpError::Kind::rejected || response.error().kind == HttpError::Kind::cancelled;
      throw admin::Error(is_final ? ErrorCode::invalid_state : ErrorCode::transport,
                         url(key) + " at " + response.error().text);
    }
    if (response->status / 100 == 2) return std::move(response->body);
    throw error_of(*response, key);
  }

  // Other elements of the response may repeat the signed text, and with it the session token.
  [[nodiscard]] admin::Error error_of(const HttpResponse& response, const std::string& key) const {
    const auto text = [&](std::string_view name) {
      return xml_texts(response.body, name).empty() ? "" : xml_texts(response.body, name)[0];
    };
    const std::string code = text("Code");
    if (code == "NoSuchKey") return {ErrorCode::resource_not_found, url(key) + " is missing"};
    const bool may_pass = response.status >= 500 || response.status == 429 || response.status == 408 ||
                          code == "RequestTimeout" || code == "BadDigest" || code == "XAmzContentChecksumMismatch" ||
                          code == "ExpiredToken";
    const auto region = std::ranges::find(response.headers, "x-amz-bucket-region", &HttpField::name);
    return {may_pass ? ErrorCode::transport : ErrorCode::invalid_state,
            url(key) + ": " +
                (code.empty() ? "status " + std::to_string(response.status) : code + ": " + text("Message")) +
                (region == response.headers.end() || region->value == aws_.region()
                     ? ""
                     : " AWS_REGION must be " + region->value)};
  }

  const std::string bucket_;
  const std::string prefix_;  // empty, or with a '/' at its end
  const std::function<bool()> is_cancelled_;
  AwsEnvironment aws_;
  std::string root_;
  std::unique_ptr<HttpClient> http_;
};

}  // namespace

std::shared_ptr<Bucket> open_s3_bucket(const std::string& location, std::function<bool()> is_cancelled) {
  std::string path = location.substr(std::string_view("s3://").size());
  if (!path.ends_with('/')) path += '/';
  const auto is_plain = [](char c) { return is_topic_name_character(c) || c == '/'; };
  // The text is not repeated, because it may have a password.
  if (path.starts_with('/') || path.find("//") != std::string::npos || path.find("./") != std::string::npos ||
      !std::ranges::all_of(path, is_plain))
    throw admin::Error(ErrorCode::invalid_argument,
                       "an S3 archive must be s3://BUCKET/PREFIX, using letters, digits, '.', '_', '-' and '/'. "
                       "Credentials come from the AWS_* variables");
  const size_t slash = path.find('/');
  return std::make_shared<S3Bucket>(path.substr(0, slash), path.substr(slash + 1), std::move(is_cancelled));
}

}  // namespace ottla::mirror
