#include "core/broker/tiering/tombstone_collector.h"

#include "core/foundation/model/handles/tiering.h"
#include "core/storage/remote/sweep_jobs.h"

namespace ottla {
namespace {

constexpr size_t kBusyFoldersMax = 256;
constexpr size_t kEmptyingFoldersMax = 8;
constexpr size_t kScannedPerStepMax = 1024;
// A changed delay or a corrected clock is noticed after this time at the latest.
constexpr Duration kTombstoneScanInterval = Duration::from_s(60);

}  // namespace

bool TombstoneCollector::is_collector() const {
  const BrokerMap& brokers = context_.broker.image->brokers();
  const auto lowest = std::ranges::find_if(brokers, [](const auto& entry) { return !entry.second->fenced; });
  return lowest != brokers.end() && lowest->first == context_.broker.self;
}

bool TombstoneCollector::may_begin_more() const {
  return busy_.size() < kBusyFoldersMax && job_count_ < kEmptyingFoldersMax;
}

Instant TombstoneCollector::next_deadline() const {
  if (paused_at_ == nullptr) return next_scan_;
  return may_begin_more() ? std::max(next_step_, failures_.retry_at) : Instant::never();
}

bool TombstoneCollector::has_caught_up() const {
  bool has_tombstones = false;
  context_.broker.image->for_each_tombstone([&](const RemoteLogPtr&) { return !(has_tombstones = true); });
  if (!has_tombstones || !is_collector() || !context_.is_clock_trusted || failures_.count > 0) return true;
  return busy_.empty() && paused_at_ == nullptr && next_scan_ > context_.broker.now + kScanPause;
}

void TombstoneCollector::turn() {
  const Instant now = context_.broker.now;
  if (now < next_deadline()) return;
  const RemoteLogPtr from = std::exchange(paused_at_, nullptr);
  if (from == nullptr) next_scan_ = Instant::never();
  if (!is_collector()) {
    failures_ = {};
    return;
  }
  next_step_ = now + Duration::from_ms(1);
  size_t count = 0;
  const auto visit = [&](const RemoteLogPtr& tombstone) {
    next_scan_ = std::min(next_scan_, now + kTombstoneScanInterval);
    const bool backs_off = tombstone->state == RemoteLogState::emptying && now < failures_.retry_at;
    if (backs_off || !may_begin_more() || ++count > kScannedPerStepMax) {
      paused_at_ = tombstone;
      return false;
    }
    if (!busy_.contains(tombstone->folder)) handle(tombstone);
    return true;
  };
  context_.broker.image->for_each_tombstone(visit, from);
}

void TombstoneCollector::handle(const RemoteLogPtr& tombstone) {
  const BrokerRuntime& broker = context_.broker;
  if (tombstone->state == RemoteLogState::emptying) return empty_folder(tombstone);
  if (!context_.is_clock_trusted) {
    next_scan_ = std::min(next_scan_, broker.now + context_.milliseconds(settings::kRemoteTaskIntervalMs));
    return;
  }
  RemoteLog changed = *tombstone;
  if (tombstone->deleted_at == Timestamp::none()) {
    changed.deleted_at = last_deletion_ == Timestamp::none() ? broker.wall : last_deletion_;
    return commit(RemoteLogChange::Kind::set_deleted_at, std::move(changed));
  }
  const TimeAdvances* advances = broker.options.time_advances;
  const Duration age = broker.wall - tombstone->deleted_at +
                       (advances == nullptr ? Duration() : advances->added_since(tombstone->deleted_at));
  const Duration left = context_.milliseconds(settings::kRemoteDeleteDelayMs) - age;
  if (left <= Duration()) return commit(RemoteLogChange::Kind::begin_emptying, std::move(changed));
  next_scan_ = std::min(next_scan_, broker.now + left);
}

void TombstoneCollector::empty_folder(const RemoteLogPtr& tombstone) {
  if (context_.bucket == nullptr)
    return context_.note_failure(failures_, tombstone->folder.path(), "this node has no ottla.remote.url");
  const auto done = [this, tombstone](const remote::EmptyFolder& job) {
    --job_count_;
    busy_.erase(tombstone->folder);
    request_scan();
    const std::string url = context_.bucket->url(tombstone->folder.path());
    if (job.error().has_value()) return context_.note_failure(failures_, url, job.error()->text);
    failures_ = {};
    if (!job.skip_reason().empty()) {
      context_.broker.sink->warn("keeping the folder of a deleted partition, because it may belong to somebody else",
                                 {{"folder", url}, {"why", job.skip_reason()}});
    }
    commit(RemoteLogChange::Kind::remove, *tombstone);
  };
  ++job_count_;
  context_.run(busy_[tombstone->folder], std::make_unique<remote::EmptyFolder>(*context_.bucket, tombstone), done);
}

void TombstoneCollector::commit(RemoteLogChange::Kind kind, RemoteLog changed) {
  const RemoteFolder folder = changed.folder;
  context_.commit(busy_[folder], {kind, std::move(changed)}, [this, folder](ErrorCode) {
    busy_.erase(folder);
    request_scan();
  });
}

}  // namespace ottla
