#include "core/sim/sim_bucket.h"

#include <set>
#include <utility>

namespace ottla::sim {
namespace {

Failure<BucketError> bucket_failure(BucketError::Kind kind, const std::string& key, std::string_view reason) {
  return Failure(BucketError{kind, key + ": " + std::string(reason)});
}

Bytes with_flipped_bit(BytesView bytes, size_t position) {
  OTTLA_ASSERT(position < bytes.size(), position, bytes.size());
  BytesBuffer copy;
  copy.append(bytes);
  copy.data()[position] ^= 1;
  return copy.freeze();
}

}  // namespace

SimBucket::~SimBucket() {
  for (const auto& [number, event] : late_) clock_.cancel(event);
}

BucketResult<> SimBucket::put(const std::string& key, BytesView bytes, const Cancelled& cancelled) {
  if (auto begun = begin(BucketOperation::put, key, cancelled); !begun) return begun;
  if (hits(faults_.late_put_per_mille)) {
    const Duration delay = Duration::from_ns(prng_.between(0, faults_.late_max.ns()));
    late_[hit_count_] = clock_.after(delay, [this, number = hit_count_, key, copy = Bytes::copy_of(bytes)] {
      objects_[key] = copy;
      late_.erase(number);
    });
    return bucket_failure(BucketError::unavailable, key, "the request timed out");
  }
  objects_[key] = Bytes::copy_of(bytes);
  return respond(key);
}

BucketResult<Bytes> SimBucket::get(const std::string& key, std::optional<Range> range, const Cancelled& cancelled) {
  if (auto begun = begin(BucketOperation::get, key, cancelled); !begun) return Failure(begun.error());
  const auto found = objects_.find(key);
  if (found == objects_.end()) return bucket_failure(BucketError::missing, key, "there is no such key");
  BytesView bytes = found->second;
  if (range.has_value()) {
    OTTLA_ASSERT(range->position >= 0 && range->size > 0, range->position, range->size);
    if (std::cmp_greater(range->position + range->size, bytes.size()))
      return bucket_failure(BucketError::damaged, key, "the object is too short");
    bytes = bytes.slice(static_cast<size_t>(range->position), static_cast<size_t>(range->size));
  }
  if (!bytes.empty() && hits(faults_.flip_per_mille)) return with_flipped_bit(bytes, prng_.below(bytes.size()));
  return Bytes::copy_of(bytes);
}

BucketResult<Bucket::Listing> SimBucket::list(const std::string& folder, Listed what, const std::string& after,
                                              const Cancelled& cancelled) {
  if (auto begun = begin(BucketOperation::list, folder, cancelled); !begun) return Failure(begun.error());
  const std::string prefix = folder.empty() ? "" : folder + "/";
  // Names do not always sort like their keys: "a" comes before "a-1", but "a/x" comes after "a-1/x".
  std::set<std::string_view> names;
  for (auto at = objects_.lower_bound(prefix + after); at != objects_.end() && at->first.starts_with(prefix); ++at) {
    const std::string_view rest = std::string_view(at->first).substr(prefix.size());
    const std::string_view name = rest.substr(0, rest.find('/'));
    if ((name.size() < rest.size()) == (what == Listed::folders) && name > after) names.insert(name);
    if (what == Listed::objects && names.size() > page_size_) break;
  }
  Listing listing{.names = {}, .has_more = names.size() > page_size_};
  for (const std::string_view name : names) {
    if (listing.names.size() < page_size_) listing.names.emplace_back(name);
  }
  return listing;
}

BucketResult<> SimBucket::remove(const std::string& key, const Cancelled& cancelled) {
  if (auto begun = begin(BucketOperation::remove, key, cancelled); !begun) return begun;
  objects_.erase(key);
  return respond(key);
}

std::vector<std::string> SimBucket::keys(std::string_view prefix) const {
  std::vector<std::string> keys;
  for (auto at = objects_.lower_bound(std::string(prefix)); at != objects_.end() && at->first.starts_with(prefix); ++at)
    keys.push_back(at->first);
  return keys;
}

void SimBucket::flip_bit(const std::string& key, size_t position) {
  Bytes& bytes = objects_.at(key);
  bytes = with_flipped_bit(bytes, position);
}

BucketResult<> SimBucket::begin(BucketOperation operation, const std::string& key, const Cancelled& cancelled) {
  if (cancelled) return bucket_failure(BucketError::unavailable, key, "the request was cancelled");
  ++request_counts_[static_cast<size_t>(operation)];
  if (observer_) observer_(operation, key);
  busy_time_ = busy_time_ + faults_.latency;
  if (hits(faults_.stall_per_mille))
    busy_time_ = busy_time_ + Duration::from_ns(prng_.between(0, faults_.stall_max.ns()));
  if (faults_.outage.has_value()) {
    ++hit_count_;
    return bucket_failure(*faults_.outage, key, "the bucket has an outage");
  }
  if (hits(faults_.fail_per_mille)) return bucket_failure(BucketError::unavailable, key, "the request failed");
  return {};
}

BucketResult<> SimBucket::respond(const std::string& key) {
  if (hits(faults_.lost_response_per_mille))
    return bucket_failure(BucketError::unavailable, key, "the response was lost");
  return {};
}

bool SimBucket::hits(uint32_t per_mille) {
  if (per_mille == 0 || !prng_.chance(per_mille, 1000)) return false;
  ++hit_count_;
  return true;
}

}  // namespace ottla::sim
