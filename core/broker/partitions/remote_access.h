// How the readers of a partition reach the offsets that only the bucket has.
#pragma once

#include <memory>
#include <optional>

#include "core/storage/remote/reader.h"

namespace ottla {

class Replica;

// The replica leads a partition whose log start is below its local start.
remote::Source remote_source(const Replica& replica);

// The part of a search by time that lies below the local start. It comes before the search of the local log.
class RemoteSearch {
 public:
  // Without a timestamp, the search finds the record with the largest one. It ignores the offsets from `end` on.
  RemoteSearch(std::optional<Timestamp> timestamp, Offset end) : timestamp_(timestamp), end_(end) {}

  // Starts or continues the search. Returns true when it has failed, or has covered everything below the present local
  // start. Otherwise the replica is reported as changed when this should be called again.
  bool advance(remote::Reader& reader, const Replica& replica);

  // Returns whether the local log need not be searched.
  [[nodiscard]] bool is_final() const { return has_failed() || (timestamp_.has_value() && found_.has_value()); }
  [[nodiscard]] bool has_failed() const { return failure_count_ >= kAttemptsMax; }
  // Says whether a record has made the search fail, and not the bucket.
  [[nodiscard]] RecordSearch::Failed record_failure() const { return record_failure_; }
  // Returns the result of the whole search, given that of the local log.
  [[nodiscard]] std::optional<RecordSearch::Found> result(const std::optional<RecordSearch::Found>& local) const;

 private:
  // The first attempt may have missed a root that a commit has just replaced.
  static constexpr int kAttemptsMax = 2;

  std::optional<Timestamp> timestamp_;
  Offset end_;
  // The offsets below this one have been searched.
  Offset searched_end_{0};
  std::shared_ptr<const remote::Search> running_;
  std::optional<RecordSearch::Found> found_;
  int failure_count_ = 0;
  RecordSearch::Failed record_failure_ = RecordSearch::Failed::no;
};

}  // namespace ottla
