#include "core/broker/partitions/remote_access.h"

#include "core/replication/replica/replica.h"

namespace ottla {
namespace {

// Returns a timestamp that some local record below `end` has.
Timestamp known_local_timestamp(const Log& log, Offset end) {
  Timestamp known = Timestamp::from_ms(0);
  for (size_t at = 0; at < log.segments.count(); ++at) {
    const SegmentContent& content = log.segments[at].content();
    if (content.base() >= log.log_start() && content.end() <= end) known = std::max(known, content.largest_timestamp());
  }
  return known;
}

}  // namespace

remote::Source remote_source(const Replica& replica) {
  return {replica.number(), replica.leader_epoch(), replica.remote(), replica.local_start()};
}

// The local start may rise while the bucket is searched. The offsets that have moved there are then searched, too.
bool RemoteSearch::advance(remote::Reader& reader, const Replica& replica) {
  while (true) {
    if (running_ != nullptr) {
      if (!running_->is_done) return false;
      const std::shared_ptr<const remote::Search> done = std::move(running_);
      record_failure_ = done->records.failed();
      if (record_failure_ != RecordSearch::Failed::no) failure_count_ = kAttemptsMax;
      if (done->has_failed) ++failure_count_;
      if (!done->has_failed) {
        found_ = result(done->records.found());
        searched_end_ = done->records.end();
      }
    }
    // Retention may have deleted the record meanwhile.
    if (found_.has_value() && found_->offset < replica.log_start()) {
      found_.reset();
      searched_end_ = Offset(0);
    }
    const Offset start = std::max(searched_end_, replica.log_start());
    const Offset end = std::min(end_, replica.local_start());
    if (is_final() || start >= end) return true;
    const Timestamp timestamp = timestamp_.has_value() ? *timestamp_ : known_local_timestamp(replica.log(), end_);
    if (end <= replica.remote()->end() && replica.remote()->root.all.largest_timestamp < timestamp) return true;
    const TimestampSearch wanted = timestamp_.has_value() ? TimestampSearch::first : TimestampSearch::latest;
    running_ = reader.search(remote_source(replica),
                             {wanted, timestamp, start, end, replica.log().settings().record_size_max});
  }
}

std::optional<RecordSearch::Found> RemoteSearch::result(const std::optional<RecordSearch::Found>& local) const {
  const bool is_later =
      !timestamp_.has_value() && local.has_value() && found_.has_value() && local->timestamp > found_->timestamp;
  return is_later || !found_.has_value() ? local : found_;
}

}  // namespace ottla
