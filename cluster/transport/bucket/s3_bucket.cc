#include "cluster/transport/bucket/s3_bucket.h"

#include <algorithm>
#include <ctime>

#include "cluster/transport/bucket/aws.h"
#include "cluster/transport/bucket/keys.h"
#include "cluster/transport/bucket/md5.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

// A request ends when the store is silent for this long, or when it is far slower than any usable link.
constexpr Duration kS3SilenceMax = Duration::from_s(20);
Duration s3_time_limit(size_t size) {
  constexpr size_t kBytesPerSecondMin = 64 * limits::kKiB;
  return Duration::from_s(30 + static_cast<int64_t>(size / kBytesPerSecondMin));
}

std::string amz_date(Timestamp time) {
  const std::time_t seconds = time.ms() / 1000;
  std::tm parts{};
  char text[32];
  return {text, std::strftime(text, sizeof text, "%Y%m%dT%H%M%SZ", ::gmtime_r(&seconds, &parts))};
}

// Takes over the memory of a body, which may be many megabytes.
Bytes bytes_of_body(std::string body) {
  struct Block : BytesBlock {
    std::string text;
  };
  auto* block = new Block{{}, std::move(body)};
  block->release = [](BytesBlock* released) { delete static_cast<Block*>(released); };
  block->data = reinterpret_cast<uint8_t*>(block->text.data());
  block->capacity = block->text.capacity();
  return Bytes::adopt(block, block->text.size());
}

std::optional<std::string_view> header_of(const HttpResponse& response, std::string_view name) {
  const auto found = std::ranges::find(response.headers, name, &HttpField::name);
  return found == response.headers.end() ? std::nullopt : std::optional<std::string_view>(found->value);
}

class S3Bucket final : public Bucket {
 public:
  S3Bucket(std::string bucket, std::string prefix, size_t calls_max)
      : bucket_(std::move(bucket)), prefix_(std::move(prefix)), calls_max_(calls_max) {}

  Result<void, std::string> find_endpoint() {
    std::string endpoint = aws_.endpoint("S3");
    // AWS's certificate does not cover the host of a bucket with a dot.
    const bool is_in_host = endpoint.empty() && !bucket_.contains('.');
    if (endpoint.empty())
      endpoint = "https://" + (is_in_host ? bucket_ + "." : "") + "s3." + aws_.region() + ".amazonaws.com";
    root_ = is_in_host ? "/" : "/" + bucket_ + "/";
    auto parsed = HttpUrl::parse(endpoint);
    if (!parsed.ok()) return Failure("invalid AWS endpoint: " + parsed.error());
    server_ = std::move(*parsed);
    return {};
  }

  BucketResult<> put(const std::string& key, BytesView bytes, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(check_bucket_key(key));
    OTTLA_TRY_DONE(send({"PUT", root_ + prefix_ + key, {checksum_header(bytes)}}, bytes, bytes.size(), key, cancelled));
    return {};
  }

  BucketResult<Bytes> get(const std::string& key, std::optional<Range> range, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(check_bucket_key(key));
    HttpRequest request{"GET", root_ + prefix_ + key};
    if (range.has_value()) {
      request.headers.push_back({"range", "bytes=" + std::to_string(range->position) + "-" +
                                              std::to_string(range->position + range->size - 1)});
    }
    const size_t size = range.has_value() ? static_cast<size_t>(range->size) : limits::kHttpResponseSizeMax;
    OTTLA_TRY(HttpResponse response, send(std::move(request), {}, size, key, cancelled));
    if (range.has_value()) OTTLA_TRY_DONE(check_range(response, *range, key));
    return bytes_of_body(std::move(response.body));
  }

  // S3 sorts a folder as if its name ended in '/'. So of the folders "a" and "a-b", a page that ends between them hides
  // the first. No name of ours begins with another one.
  BucketResult<Listing> list(const std::string& folder, Listed what, const std::string& after,
                             const Cancelled& cancelled) override {
    constexpr int kPagesMax = 1000;
    if (!folder.empty()) OTTLA_TRY_DONE(check_bucket_key(folder));
    const std::string start = prefix_ + folder + (folder.empty() ? "" : "/");
    const std::string query = "delimiter=%2F&list-type=2&prefix=" + percent_encode(start) +
                              (after.empty() ? "" : "&start-after=" + percent_encode(start + after));
    std::string page;
    // A page may be empty, or have only foreign names, although more follow.
    for (int count = 0; count < kPagesMax; ++count) {
      OTTLA_TRY(const HttpResponse response, send({"GET", root_ + "?" + page + query}, {}, 0, folder, cancelled));
      const std::string next = xml_text(response.body, "NextContinuationToken");
      if (!response.body.contains("</ListBucketResult>") ||
          (next.empty() && xml_text(response.body, "IsTruncated") == "true"))
        return failure(BucketError::refused, server_.text() + " does not appear to be an S3 endpoint");
      Listing listing{names_in(response.body, start, what, after), !next.empty()};
      if (!listing.names.empty() || !listing.has_more) return listing;
      page = "continuation-token=" + percent_encode(next) + "&";
    }
    return failure(BucketError::refused, url(folder) + " has too many foreign objects");
  }

  BucketResult<> remove(const std::string& key, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(check_bucket_key(key));
    auto response = send({"DELETE", root_ + prefix_ + key}, {}, 0, key, cancelled);
    if (response.ok() || response.error().kind == BucketError::missing) return {};
    return Failure(std::move(response).error());
  }

  [[nodiscard]] std::string url(const std::string& key) const override {
    const std::string whole = "s3://" + bucket_ + "/" + prefix_ + key;
    return key.empty() ? whole.substr(0, whole.size() - 1) : whole;
  }

 private:
  static Failure<BucketError> failure(BucketError::Kind kind, std::string text) {
    return Failure(BucketError{kind, std::move(text)});
  }

  // CRC32C takes far less time, but some other stores ignore or refuse it.
  [[nodiscard]] HttpField checksum_header(BytesView bytes) const {
    if (!server_.host.ends_with(".amazonaws.com")) {
      const std::array<uint8_t, 16> digest = md5(bytes);
      return {"content-md5", base64_encode(BytesView(digest))};
    }
    std::array<uint8_t, 4> crc{};
    store_be(crc.data(), crc32c(bytes));
    return {"x-amz-checksum-crc32c", base64_encode(BytesView(crc))};
  }

  // A response without Content-Range has the whole object. That is right only if the range covers it.
  [[nodiscard]] BucketResult<> check_range(const HttpResponse& response, Range range, const std::string& key) const {
    const std::optional<std::string_view> sent = header_of(response, "content-range");
    const bool begins_right =
        sent.has_value() ? sent->starts_with("bytes " + std::to_string(range.position) + "-") : range.position == 0;
    if (!begins_right || std::ssize(response.body) > range.size)
      return failure(BucketError::refused, url(key) + ": the store does not honor the header Range");
    if (std::ssize(response.body) < range.size)
      return failure(BucketError::damaged, url(key) + " is damaged: it is too short");
    return {};
  }

  static std::vector<std::string> names_in(const std::string& xml, const std::string& start, Listed what,
                                           const std::string& after) {
    std::vector<std::string> names;
    for (const std::string& path : xml_texts(xml, what == Listed::objects ? "Key" : "Prefix")) {
      if (!path.starts_with(start)) continue;
      std::string name = path.substr(start.size());
      if (what == Listed::folders && name.ends_with('/')) name.pop_back();
      if (is_bucket_name(name) && name > after) names.push_back(std::move(name));
    }
    std::ranges::sort(names);
    return names;
  }

  // The client is made at its first use, because loading OpenSSL and the system's CAs would delay a node's start.
  BucketResult<HttpClient*> client() {
    const std::lock_guard lock(mutex_);
    if (http_ == nullptr) {
      OTTLA_TRY(
          http_,
          aws_.connect({.url = server_, .may_use_proxy = true, .kept_max = calls_max_, .silence_max = kS3SilenceMax}));
    }
    return http_.get();
  }

  // `size` is the number of bytes that may have to be moved.
  BucketResult<HttpResponse> send(HttpRequest request, BytesView body, size_t size, const std::string& key,
                                  const Cancelled& cancelled) {
    const std::string payload_hash = "UNSIGNED-PAYLOAD";  // The checksum of a PUT is signed instead.
    if (cancelled) return failure(BucketError::unavailable, url(key) + ": the request was cancelled");
    OTTLA_TRY(HttpClient* const http, client());
    OTTLA_TRY(const AwsCredentials credentials, aws_.credentials(cancelled));
    request.headers.push_back({"x-amz-date", amz_date(wall_now())});
    request.headers.push_back({"x-amz-content-sha256", payload_hash});
    if (!credentials.session_token.empty())
      request.headers.push_back({"x-amz-security-token", credentials.session_token});
    const HttpRequest head{request.method, server_.prefix + request.target, request.headers};
    request.headers.push_back(
        {"authorization", sign_v4(head, server_.authority(), payload_hash, {aws_.region(), "s3"}, credentials)});

    auto response = http->send(request, body.text(), s3_time_limit(size), true, [&] { return cancelled.load(); });
    if (!response.ok()) {
      const bool is_final = response.error().kind == HttpError::Kind::rejected;
      return failure(is_final ? BucketError::refused : BucketError::unavailable,
                     url(key) + " at " + response.error().text);
    }
    if (response->status / 100 == 2) return std::move(*response);
    return error_of(*response, key, credentials);
  }

  // Other elements of the response may repeat the signed text, and with it the session token.
  [[nodiscard]] Failure<BucketError> error_of(const HttpResponse& response, const std::string& key,
                                              const AwsCredentials& credentials) const {
    const std::string code = xml_text(response.body, "Code");
    if (code == "NoSuchKey") return failure(BucketError::missing, url(key) + " is missing");
    if (response.status == 416) return failure(BucketError::damaged, url(key) + " is damaged: it is too short");
    const bool may_pass = response.status >= 500 || response.status == 429 || response.status == 408 ||
                          code == "RequestTimeout" || code == "BadDigest" || code == "XAmzContentChecksumMismatch" ||
                          code == "ExpiredToken";
    std::string why =
        code.empty() ? "status " + std::to_string(response.status) : code + ": " + xml_text(response.body, "Message");
    if (const auto region = header_of(response, "x-amz-bucket-region"); region.has_value() && region != aws_.region())
      why.append(" AWS_REGION must be ").append(*region);
    // A condition continues this text.
    if (why.ends_with('.')) why.pop_back();
    return failure(may_pass ? BucketError::unavailable : BucketError::refused,
                   url(key) + ": " + credentials.hidden_in(std::move(why)));
  }

  const std::string bucket_;
  const std::string prefix_;
  const size_t calls_max_;
  AwsEnvironment aws_;
  HttpUrl server_;
  std::string root_;
  std::mutex mutex_;  // guards http_
  std::unique_ptr<HttpClient> http_;
};

}  // namespace

Result<std::unique_ptr<Bucket>, std::string> open_s3_bucket(std::string bucket, std::string prefix, size_t calls_max) {
  auto opened = std::make_unique<S3Bucket>(std::move(bucket), std::move(prefix), calls_max);
  OTTLA_TRY_DONE(opened->find_endpoint());
  return std::unique_ptr<Bucket>(std::move(opened));
}

}  // namespace ottla
