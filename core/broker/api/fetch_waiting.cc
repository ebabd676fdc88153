// A Fetch request that waits for records.
#include <algorithm>
#include <memory>
#include <utility>

#include "core/broker/api/fetch_work.h"
#include "core/broker/parking.h"

namespace ottla {
namespace {

// The session knows the fetch that is parked. So a log that moves can wake it, and so can the session's next fetch.
class WaitingFetch final : public Parked {
 public:
  using MayWait = FetchWork::MayWait;

  WaitingFetch(FetchWork&& work, bool overtime) : work_(std::move(work)), overtime_(overtime) {}
  ~WaitingFetch() override { leave_session(); }

  void parked_as(ParkedId id) {
    id_ = id;
    enter_session();
  }

  bool wake(Wake why, LogNumber log) override {
    leave_session();
    switch (why) {
      case Wake::noticed: {
        if (work_.abandoned()) return true;
        const MayWait may_wait = work_.late() ? MayWait::for_disk : MayWait::for_records;
        const bool was_unsure = work_.is_unsure();
        // The sums say that there is enough, so the attempt answers even if it finds a little less: partitions give
        // whole batches, and together they may fit worse than one by one.
        if (work_.look_again(log, may_wait) && work_.attempt(MayWait::for_disk)) return true;
        if (work_.is_unsure() && !was_unsure) {
          FetchWork::wait(std::move(work_), true);  // with another deadline
          return true;
        }
        enter_session();
        return false;
      }
      case Wake::deadline:
        if (!work_.attempt(overtime_ ? MayWait::for_nothing : MayWait::for_disk)) {
          FetchWork::wait(std::move(work_), true);
        }
        return true;
      case Wake::answered:  // the next fetch of the session is here
      case Wake::stopping: work_.attempt(MayWait::for_nothing); return true;
    }
    OTTLA_UNREACHABLE("a reason to wake");
  }
  [[nodiscard]] bool only_reads() const override { return true; }
  [[nodiscard]] bool abandoned() const override { return work_.abandoned(); }

 private:
  void enter_session() {
    if (FetchSession* session = work_.session(); session != nullptr) session->parked = id_;
  }
  void leave_session() {
    if (FetchSession* session = work_.session(); session != nullptr && session->parked == id_) {
      session->parked = ParkedId(0);
    }
  }

  FetchWork work_;
  ParkedId id_{0};
  bool overtime_;
};

}  // namespace

Instant FetchWork::deadline() const {
  return request_->received() + Duration::from_ms(std::max(asked_->max_wait_ms, 0));
}

void FetchWork::wait(FetchWork&& work, bool overtime) {
  constexpr Duration kDiskWaitMax = Duration::from_s(30);
  // Short, because a copy that has to confirm may be down for long, and the consumer's other partitions wait, too.
  constexpr Duration kUnsureWaitMax = Duration::from_ms(250);
  overtime |= work.is_unsure();
  std::span<LogNumber> logs;
  if (work.session_id_ == 0 && !work.watch_logs(logs)) {
    work.attempt(MayWait::for_nothing);
    return;
  }
  Instant until = overtime ? work.request_->received() + kDiskWaitMax : work.deadline();
  if (work.is_unsure()) until = work.services_->now + kUnsureWaitMax;
  Parking& parking = *work.services_->parking;
  auto* waiting = new (parking.memory()) WaitingFetch(std::move(work), overtime);
  waiting->parked_as(parking.park(std::unique_ptr<Parked>(waiting), until, logs));
}

// Lists the logs that a parked request watches; a session watches its logs by itself. Returns false if the request
// names a partition twice. No real client does that, and each append would have to look at the partition as often as it
// is named. So such a request does not wait.
bool FetchWork::watch_logs(std::span<LogNumber>& logs) {
  watched_ = request_->arena().array<Watched>(items_.size());
  size_t count = 0;
  for (uint32_t at = 0; at < items_.size(); ++at) {
    if (items_[at].log != LogNumber(0)) watched_[count++] = {.log = items_[at].log, .item = at};
  }
  watched_ = watched_.first(count);
  std::sort(watched_.begin(), watched_.end(), [](const Watched& a, const Watched& b) { return a.log < b.log; });
  logs = request_->arena().array<LogNumber>(count);
  for (size_t at = 0; at < count; ++at) logs[at] = watched_[at].log;
  return std::adjacent_find(logs.begin(), logs.end()) == logs.end();
}

}  // namespace ottla
