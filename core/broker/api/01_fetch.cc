// Fetch, versions 4 to 18 (0 to 3 cannot carry record batches and are not served).
//
// Records are answered as slices of their files. A fetch that finds fewer bytes than min_bytes is parked until there
// are as many, or until max_wait_ms has passed. Looking and parking happen in one turn, so no record can slip in
// between. When a log moves, only its partition is looked at again, however many the fetch names.
//
// The first partition that has records gives at least one batch, however large. Partitions are served in the order of
// the request; in a session those that gave records last time come last. Records that have to be read from the disk and
// checked first are read by a job. A fetch that has nothing else waits for them even beyond max_wait_ms.
//
// Sessions are as in Kafka (fetch_sessions.h). Errors of a partition are answered at once. An unknown topic is the
// exception, because it may be created while the fetch waits for the other partitions. An offset beyond the end
// waits, too, until the other copies have confirmed that this broker still leads.
//
// A consumer that tells its rack is sent to a replica there, if replica.selector.class says so.
//
// Not supported: fetching as a follower (replica_id >= 0 is told NOT_LEADER_OR_FOLLOWER), and quotas.

#include <algorithm>
#include <utility>

#include "core/broker/api/fetch_work.h"
#include "core/broker/api/handlers.h"
#include "core/broker/metrics.h"
#include "core/model/limits.h"

namespace ottla {

FetchLimits FetchWork::whole_limits() const {
  constexpr wire::Version kReplicaStateSince = 15;
  const int32_t replica_id =
      request_->version() >= kReplicaStateSince ? asked_->replica_state.replica_id : asked_->replica_id;
  return {.rights = Rights(*services_, *request_),
          .isolation = asked_->isolation_level == 1 ? Isolation::committed : Isolation::uncommitted,
          .version = request_->version(),
          .from_follower = replica_id >= 0,
          .rack = services_->serves_closest_copy ? asked_->rack_id.view() : std::string_view(),
          .size_left = std::min({int64_t{std::max(asked_->max_bytes, 0)}, services_->fetch_size_max,
                                 static_cast<int64_t>(limits::kFetchSizeMax)})};
}

// Judges by the sums, so nothing has to be read again.
bool FetchWork::may_answer(MayWait may_wait) const {
  const bool enough = found_ >= std::max(asked_->min_bytes, 0) || found_ >= whole_limits().size_left;
  const bool only_cold = cold_count_ > 0 && found_ == 0;
  // In a session any partition may get records, also those that this fetch has not looked at.
  const bool hopeful = session_id_ != 0 || hopeful_count_ > 0;
  if (refused_ || !hopeful || (enough && !only_cold)) return true;
  return may_wait == MayWait::for_nothing || (may_wait == MayWait::for_disk && !only_cold);
}

bool FetchWork::attempt(MayWait may_wait) {
  FetchSession* its_session = session();
  if (session_id_ != 0 && its_session == nullptr) {
    answer_error(ErrorCode::fetch_session_id_not_found);
    return true;
  }
  services_->fetch_scratch->clear();
  part_count_ = 0;
  refused_ = false;
  FetchLimits limits = whole_limits();
  // Taken once for all attempts: the arena gives nothing back.
  if (parts_.empty()) {
    const size_t count = its_session != nullptr ? its_session->size() : items_.size();
    parts_ = std::span(static_cast<Part*>(request_->arena().take(count * sizeof(Part))), count);
  }
  if (its_session != nullptr) {
    its_session->keep_dirty([&](FetchItem& item) {
      const bool has_part = add(item, limits, false);
      return has_part || item.tally.cold || item.more;
    });
  } else {
    for (FetchItem& item : items_) add(item, limits, true);
  }
  // Whatever else was found waits, too. Otherwise a consumer of a busy partition would never hear that its offset in
  // another one is out of range.
  if (is_unsure() ? may_wait != MayWait::for_nothing : !may_answer(may_wait)) return false;
  answer();
  return true;
}

// Looks at one partition. Its new numbers replace its old ones in the sums.
FetchRead FetchWork::look(FetchItem& item, FetchLimits& limits) {
  services_->metrics->fetch_looked();
  FetchRead read = read_for_fetch(*services_, item, limits);
  if (FetchSession* its_session = session()) {
    services_->fetch_sessions->watch(*its_session, item, read.log);
  } else {
    item.log = read.log;
  }
  item.more = read.more;
  const FetchTally before = std::exchange(item.tally, {.size = read.records.size,
                                                       .cold = read.cold || read.loading,
                                                       .hopeful = read.answer.error_code == 0 || read.loading,
                                                       .unsure = read.unsure});
  found_ += item.tally.size - before.size;
  cold_count_ += int64_t{item.tally.cold} - int64_t{before.cold};
  hopeful_count_ += int64_t{item.tally.hopeful} - int64_t{before.hopeful};
  unsure_count_ += int64_t{item.tally.unsure} - int64_t{before.unsure};
  refused_ |= read.refused;
  return read;
}

// Looks at one partition and adds its part of the answer, if it has something to say or must `always` be there.
bool FetchWork::add(FetchItem& item, FetchLimits& limits, bool always) {
  FetchRead read = look(item, limits);
  const bool says_something = read.records.size > 0 || read.answer.error_code != 0 || read.refused ||
                              read.answer.high_watermark != item.told_high_watermark ||
                              read.answer.log_start_offset != item.told_log_start;
  if (!always && !says_something) return false;
  Part& part = parts_[part_count_++];
  part = {.item = &item, .answer = read.answer, .size = read.records.size};
  if (part.size == 0) return true;
  part.answer.records = wire::Records::elsewhere(static_cast<size_t>(part.size));
  services_->fetch_scratch->slices.push_back(std::move(read.records));
  return true;
}

bool FetchWork::look_again(LogNumber log, MayWait may_wait) {
  if (session_id_ != 0) {
    FetchSession* its_session = session();
    if (its_session == nullptr) return true;
    for (const uint32_t place : its_session->moved) {
      if (its_session->items[place].used) look_again(its_session->items[place]);
    }
    its_session->moved.clear();
  } else {
    const auto at = std::lower_bound(watched_.begin(), watched_.end(), log,
                                     [](const Watched& one, LogNumber number) { return one.log < number; });
    if (at != watched_.end() && at->log == log) look_again(items_[at->item]);
  }
  return !is_unsure() && may_answer(may_wait);
}

void FetchWork::look_again(FetchItem& item) {
  services_->fetch_scratch->clear();
  FetchLimits limits = whole_limits();
  const int64_t others = found_ - item.tally.size;
  limits.size_left = std::max<int64_t>(limits.size_left - others, 0);
  limits.at_least_one = others == 0;
  const bool cold_started = item.cold_started;
  (void)look(item, limits);
  // The attempt that follows reads the same records again, and has to know that a cold read was made for them. Then it
  // takes them even if they have left memory since, and reports an error if the disk did not give them.
  if (!item.tally.cold) item.cold_started = cold_started;
}

void handle_fetch(Services& services, RequestPtr request, const wire::FetchRequest& asked) {
  using MayWait = FetchWork::MayWait;
  FetchWork work(services, std::move(request), asked);
  if (!work.read_request()) return;
  const bool at_once = asked.max_wait_ms <= 0;
  if (!work.attempt(at_once ? MayWait::for_disk : MayWait::for_records)) FetchWork::wait(std::move(work), at_once);
}

}  // namespace ottla
