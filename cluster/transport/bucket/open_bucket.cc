#include "cluster/transport/bucket/open_bucket.h"

#include <algorithm>

#include "cluster/transport/bucket/directory_bucket.h"
#include "cluster/transport/bucket/s3_bucket.h"
#include "core/foundation/http/message.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

Result<BucketUrl, std::string> parse_s3_url(std::string path) {
  if (!path.ends_with('/')) path += '/';
  const auto is_plain = [](char c) { return is_topic_name_character(c) || c == '/'; };
  if (path.starts_with('/') || path.contains("//") || path.contains("./") || !std::ranges::all_of(path, is_plain)) {
    return Failure(
        std::string("expects s3://BUCKET/PREFIX, using letters, digits, '.', '_', '-' and '/'. "
                    "Credentials come from the AWS_* variables"));
  }
  const size_t slash = path.find('/');
  return BucketUrl{.bucket = path.substr(0, slash), .prefix = path.substr(slash + 1)};
}

Result<BucketUrl, std::string> parse_file_url(std::string path) {
  if (path.starts_with("//")) {
    const std::optional<HttpTarget> target = HttpTarget::parse(path.substr(2));
    if (!target.has_value() || path.contains('?'))
      return Failure(std::string("expects file:PATH, or file:///PATH without a host, a user or a query"));
    path.clear();
    for (const std::string& name : target->path) path += "/" + name;
  }
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  if (path.empty() || path.contains('\0')) return Failure(std::string("expects the path of a directory after file:"));
  return BucketUrl{.directory = std::move(path)};
}

}  // namespace

Result<BucketUrl, std::string> BucketUrl::parse(std::string_view text) {
  constexpr std::string_view kS3 = "s3://";
  constexpr std::string_view kFile = "file:";
  if (text.starts_with(kS3)) return parse_s3_url(std::string(text.substr(kS3.size())));
  if (text.starts_with(kFile)) return parse_file_url(std::string(text.substr(kFile.size())));
  return Failure(std::string("expects s3://BUCKET/PREFIX, or file:PATH for a directory"));
}

Result<std::unique_ptr<Bucket>, std::string> open_bucket(const BucketUrl& url, size_t calls_max) {
  if (url.directory.empty()) return open_s3_bucket(url.bucket, url.prefix, calls_max);
  return open_directory_bucket(url.directory);
}

}  // namespace ottla
