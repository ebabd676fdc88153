#include "cluster/clients/mirror/archive/archive.h"

#include <sys/stat.h>

#include "cluster/transport/bucket/open_bucket.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/os/posix_disk.h"

namespace ottla::mirror {
namespace {

// It is tried at least three times, and for a minute.
template <class T>
Future<T> with_retries(Host& host, const std::function<T()>& call, Instant begun, int attempt = 0) {
  const Duration pause = attempt == 0 ? Duration() : Duration::from_ms(50 << std::min(attempt, 7));
  return host.offload<T>(call, pause).recover([&host, call, begun, attempt](const Error& error) {
    if (!admin::should_retry(error) || (attempt >= 2 && host.now() - begun > Duration::from_s(60))) throw Error(error);
    return with_retries(host, call, begun, attempt + 1);
  });
}

template <class T>
T value_or_throw(BucketResult<T>&& result) {
  if (result.ok()) return std::move(result).value();
  const BucketError::Kind kind = result.error().kind;
  throw Error(kind == BucketError::missing       ? ErrorCode::resource_not_found
              : kind == BucketError::unavailable ? ErrorCode::transport
              : kind == BucketError::damaged     ? ErrorCode::malformed
                                                 : ErrorCode::invalid_state,
              result.error().text);
}

std::string read_whole(Bucket& bucket, const std::string& key, const Bucket::Cancelled& cancelled) {
  return std::string(value_or_throw(bucket.get(key, std::nullopt, cancelled)).view().text());
}

void check_archive_directory(const std::string& path, bool creates) {
  // A new archive is for its owner alone. The next call reports a failure.
  if (creates) (void)::mkdir(path.c_str(), S_IRWXU);
  const auto opened = creates ? PosixDisk::open_or_create(path) : PosixDisk::open(path);
  if (opened.ok()) return;
  if (opened.error() != IoError::not_found) throw Error(ErrorCode::invalid_state, describe(opened.error(), path));
  throw Error(ErrorCode::resource_not_found,
              creates ? "cannot create the archive " + path + ": its parent directory does not exist"
                      : "there is no archive at " + path + ": the directory does not exist");
}

}  // namespace

std::shared_ptr<Bucket> open_archive_bucket(const std::string& location, bool creates) {
  constexpr size_t kKeptConnectionsMax = 16;
  const bool is_url = location.starts_with("s3://") || location.starts_with("file:");
  if (location.empty() || (!is_url && location.contains("://")))
    throw Error(ErrorCode::invalid_argument, "an archive is a directory, or s3://BUCKET/PREFIX");
  const auto url = BucketUrl::parse(is_url ? location : "file:" + location.substr(location.starts_with("//") ? 1 : 0));
  if (!url.ok()) throw Error(ErrorCode::invalid_argument, "the archive: " + url.error());
  if (!url->directory.empty()) check_archive_directory(url->directory, creates);
  auto opened = open_bucket(*url, kKeptConnectionsMax);
  if (!opened.ok()) throw Error(ErrorCode::invalid_argument, opened.error());
  return std::move(*opened);
}

Archive::Archive(Host& host, std::shared_ptr<Bucket> bucket) : host_(host), bucket_(std::move(bucket)) {
  std::array<uint8_t, 8> random{};
  host.entropy().fill(random);
  writer_ = hex_encode(BytesView(random));
}

std::string Archive::new_name(Timestamp time, const std::string& ending) {
  return compact_time_text(time) + "-" + writer_ + "-" + std::to_string(++name_count_) + ending;
}

Future<Done> Archive::put(Part& part, std::string bytes) {
  part.size = std::ssize(bytes);
  part.crc = crc32c(BytesView::of(bytes));
  const auto call = [bucket = bucket_, &closing = host_.is_closing(), key = part.key,
                     shared = std::make_shared<const std::string>(std::move(bytes))] {
    value_or_throw(bucket->put(key, BytesView::of(*shared), closing));
    return Done();
  };
  return with_retries<Done>(host_, call, host_.now());
}

Part Archive::store(const std::string& kind, std::string bytes) {
  Part part{std::string(kMetadataFolder) + "/" + new_name(host_.wall(), "-" + kind + ".json")};
  host_.await(put(part, std::move(bytes)));
  return part;
}

Future<std::string> Archive::get(const Part& part) {
  const auto call = [bucket = bucket_, &closing = host_.is_closing(), part] {
    std::string bytes = read_whole(*bucket, part.key, closing);
    if (std::ssize(bytes) == part.size && crc32c(BytesView::of(bytes)) == part.crc) return bytes;
    const std::string why = std::ssize(bytes) == part.size ? "its checksum is wrong"
                                                           : "it has " + std::to_string(bytes.size()) +
                                                                 " bytes instead of " + std::to_string(part.size);
    throw Error(ErrorCode::malformed, bucket->url(part.key) + " is damaged: " + why);
  };
  return with_retries<std::string>(host_, call, host_.now());
}

Future<std::string> Archive::get_damaged(const Part& part) {
  const auto call = [bucket = bucket_, &closing = host_.is_closing(), part] {
    return read_whole(*bucket, part.key, closing);
  };
  return with_retries<std::string>(host_, call, host_.now()).ignore_error(is_damage);
}

std::optional<Manifest> Archive::find_last_good(std::span<const std::string> names) {
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    try {
      Manifest manifest = host_.await(read_manifest(*name));
      if (manifest.is_good()) {
        host_.await(get(manifest.state));
        return manifest;
      }
    } catch (const Error& error) {
      if (!is_damage(error)) throw;
    }
  }
  return std::nullopt;
}

Future<Index> Archive::read_index(const IndexPart& part) {
  return read<Index>(part).recover([this, copy = part.copy()](const Error& error) {
    if (!is_damage(error)) throw Error(error);
    return read<Index>(copy).recover(
        [error](const Error& second) -> Index { throw is_damage(second) ? error : second; });
  });
}

Future<Manifest> Archive::read_manifest(const std::string& name) {
  const std::string key = std::string(kManifestsFolder) + "/" + name;
  const auto call = [bucket = bucket_, &closing = host_.is_closing(), key, name] {
    return decode_file(read_whole(*bucket, key, closing), bucket->url(key), Manifest{name});
  };
  return with_retries<Manifest>(host_, call, host_.now());
}

Future<std::vector<std::string>> Archive::list(const std::string& folder, const std::string& after) {
  const auto call = [bucket = bucket_, &closing = host_.is_closing(), folder, after] {
    for (std::string last = after;;) {
      Bucket::Listing page = value_or_throw(bucket->list(folder, Bucket::Listed::objects, last, closing));
      if (page.has_more) last = page.names.back();
      std::erase_if(page.names, [](const std::string& name) { return !is_archive_name(name); });
      if (!page.names.empty() || !page.has_more) return std::move(page.names);
    }
  };
  return with_retries<std::vector<std::string>>(host_, call, host_.now());
}

std::vector<std::string> Archive::list_manifests(std::string after) {
  std::vector<std::string> all;
  for (std::vector<std::string> page; page = host_.await(list(kManifestsFolder, after)), !page.empty();
       after = page.back())
    std::ranges::copy_if(page, std::back_inserter(all),
                         [](const std::string& name) { return name.ends_with(".json"); });
  return all;
}

Future<Done> Archive::remove(const std::string& key) {
  const auto call = [bucket = bucket_, &closing = host_.is_closing(), key] {
    value_or_throw(bucket->remove(key, closing));
    return Done();
  };
  return with_retries<Done>(host_, call, host_.now());
}

}  // namespace ottla::mirror
