#include "cluster/clients/records/group_end.h"

#include "cluster/clients/admin/groups.h"

namespace ottla {
namespace {

constexpr Duration kCommittedCheckInterval = Duration::from_ms(100);
constexpr Duration kSilentWaitMax = Duration::from_s(2);

}  // namespace

GroupEnd::GroupEnd(admin::Scheduler& scheduler, const GroupConsumer& consumer, const GroupConsumerOptions& options,
                   Warn warn)
    : scheduler_(scheduler),
      consumer_(consumer),
      group_(options.member.group),
      topics_(options.member.topics),
      takeover_time_(options.member.session_timeout + options.member.heartbeat_interval * 2),
      poll_interval_max_(options.poll_interval_max),
      warn_(std::move(warn)) {}

bool GroupEnd::is_reached() const {
  return ends_ && consumer_.reached_all_end_offsets() && (has_given_up_ || find_unfinished(false) == nullptr);
}

const TopicPartition* GroupEnd::find_unfinished(bool is_owned) const {
  for (const auto& [partition, end] : *ends_) {
    if (consumer_.owns(partition) == is_owned) return &partition;
  }
  return nullptr;
}

template <class T>
auto GroupEnd::on_response(void (GroupEnd::*then)(const T&)) {
  is_requesting_ = true;
  return [this, then, alive = weak_from_this()](Result<T, admin::Error> outcome) {
    if (alive.expired()) return;
    is_requesting_ = false;
    next_request_ = scheduler_.now() + kCommittedCheckInterval;
    (void)scheduler_.wait(next_request_, nullptr);  // so the client takes a turn then
    if (outcome.ok()) return (this->*then)(*outcome);
    unchanged_since_.reset();  // a new coordinator restarts the sessions
    if (!admin::should_retry(outcome.error())) error_ = {outcome.error().code, outcome.error().what()};
  };
}

void GroupEnd::tick() {
  const bool waits = ends_ && consumer_.reached_all_end_offsets() && !is_reached();
  if (!waits) unchanged_since_.reset();
  if (is_requesting_ || error_ || consumer_.is_leaving() || scheduler_.now() < next_request_) return;
  const admin::Admin cluster{.scheduler = &scheduler_, .confirms_unknown_topics = true};
  if (!ends_) {
    // Later ends could lie beyond those at which the other members stop, and then all would wait for each other.
    admin::fetch_nonempty_ends(cluster, topics_).finally(on_response(&GroupEnd::on_ends));
  } else if (waits) {
    admin::fetch_committed_offsets(cluster, group_, false).finally(on_response(&GroupEnd::on_committed));
  }
}

void GroupEnd::on_committed(const admin::CommittedOffsets& committed) {
  Offsets unfinished;
  for (const auto& [partition, offset] : committed.offsets) {
    const auto end = ends_->find(partition);
    if (end == ends_->end()) continue;
    if (offset >= end->second) {
      ends_->erase(end);
    } else {
      unfinished.emplace(partition, offset);
    }
  }
  if (!unchanged_since_ || unfinished != committed_) unchanged_since_ = scheduler_.now();
  committed_ = std::move(unfinished);

  const TopicPartition* awaited = find_unfinished(false);
  if (awaited == nullptr) return;
  const Duration waited = scheduler_.now() - *unchanged_since_;
  // If this member has not committed its own records, the others may be waiting for it in turn.
  has_given_up_ = waited >= (find_unfinished(true) != nullptr ? takeover_time_ : takeover_time_ + poll_interval_max_);
  if (has_given_up_) {
    warn_("stopping without the records of another member, which is alive but has not committed them", *awaited);
  } else if (waited >= kSilentWaitMax && !std::exchange(has_warned_, true)) {
    warn_("waiting for records held by another member; if it was killed, they arrive after its session timeout",
          *awaited);
  }
}

}  // namespace ottla
