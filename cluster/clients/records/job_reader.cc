#include "cluster/clients/records/job_reader.h"

#include <utility>

#include "cluster/clients/admin/queues.h"
#include "cluster/clients/admin/share_offsets.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla {
namespace {

constexpr Duration kEndCheckInterval = Duration::from_ms(50);

ShareConsumerOptions share_options(const JobReader::Options& options, const GroupConsumerOptions& settings) {
  PosixEntropy entropy;
  ShareConsumerOptions made{settings.member, settings.fetcher, settings.poll_interval_max};
  made.member.group = options.group;
  made.member.id = Uuid::random(entropy).text();
  made.member.topics = options.topics;
  if (!options.is_unbounded) made.fetcher.wait_max = std::min(made.fetcher.wait_max, kEndCheckInterval);
  return made;
}

std::string share_reset_text(const OffsetReset& reset) {
  if (reset.back) return "by_duration:PT" + std::to_string((reset.back->ms() + 999) / 1000) + "S";
  return reset.at == kOffsetLatest ? "latest" : "earliest";
}

std::string lost_jobs_text(const LostRecords& lost) {
  const std::string offset = "offset " + std::to_string(lost.first.value());
  const std::string jobs =
      lost.count == 1 ? "the job at " + offset : std::to_string(lost.count) + " jobs from " + offset;
  return "this worker no longer holds " + jobs + " of " + lost.partition.text() + ", which may be redelivered. " +
         std::string(lost.reason);
}

std::string dropped_jobs_text(const DroppedRecords& dropped) {
  const std::string place = "offset " + std::to_string(dropped.last.value()) + " of " + dropped.partition.text();
  const std::string jobs = dropped.count == 1 ? "the job at " + place + " is"
                                              : std::to_string(dropped.count) + " jobs up to " + place + " are";
  return jobs + " dead, and the group has no dead-letter topic" + (dropped.reason.empty() ? "" : ": " + dropped.reason);
}

std::string unconfirmed_text(const std::string& group, ErrorCode error) {
  if (error == ErrorCode::none) return {};
  return "group " + group + " has not confirmed all outcomes, so some jobs may be redelivered: " +
         std::string(error_info(error).description);
}

}  // namespace

JobReader::JobReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings, Options options)
    : client_(std::move(client)), options_(std::move(options)), settings_(settings.group_consumer()) {
  const SharedClient::Locked locked = client_->lock();
  consumer_ = &locked->add_share_consumer(share_options(options_, settings_));
  scheduler_ = &locked.scheduler();
  // The connection may also have consumers, for which these settings are.
  if (settings_.member.session_timeout != MemberOptions().session_timeout)
    warn("session.timeout.ms applies only to consumer groups; for a queue, set the group's share.session.timeout.ms");
  if (!settings_.auto_commit)
    warn("enable.auto.commit=false applies only to consumer groups; a queue finishes jobs as its worker says");
  if (!settings_.reset.at && !settings_.reset.back)
    warn("auto.offset.reset=none applies only to consumer groups; a new queue starts at the earliest offset");
  locked.add_observer(*this);
}

JobReader::~JobReader() {
  const SharedClient::Locked client = client_->lock();
  is_alive_.reset();
  client.remove_observer(*this);
  waiting_.notify(ErrorCode::closed);
  close_waiters_.notify(ErrorCode::closed);
  client->remove(*consumer_);
  client.wake();
}

void JobReader::on_turn() {
  for (const LostRecords& lost : consumer_->take_lost()) warn(lost_jobs_text(lost));
  for (const DroppedRecords& dropped : consumer_->take_dropped()) warn(dropped_jobs_text(dropped));
  if (is_readable()) {
    waiting_.notify(ErrorCode::none);
  } else if (held_max_ > 0 && !is_step_running_) {
    start_next_step();
  }
  if (consumer_->is_closed()) close_waiters_.notify(ErrorCode::none);
}

void JobReader::warn(std::string text) {
  if (!options_.warn) return;
  client_->call_later(
      [call = options_.warn, line = "group " + options_.group + ": " + std::move(text)] { call(line); });
}

// --- Taking jobs

void JobReader::request(int32_t held_max) {
  held_max_ = held_max;
  const bool may_fetch = is_group_prepared_ && (options_.is_unbounded || (ends_ && !ends_->empty()));
  consumer_->request(may_fetch ? held_max : 0);
}

bool JobReader::is_readable() const {
  return consumer_->has_records() || consumer_->has_error() || error_ || is_closing_ || is_at_end();
}

Result<PollOutcome, ClientError> JobReader::take(int32_t held_max, RecordColumns& jobs) {
  jobs = RecordColumns();
  const auto add = [&jobs](const TopicPartition& partition, const RecordView& record, int16_t delivery_count) {
    if (jobs.size() == 0) jobs.partition = partition;
    jobs.add(record);
    jobs.attempts.push_back(delivery_count);
  };
  const SharedClient::Locked client = client_->lock();
  while (jobs.size() == 0) {
    if (!is_readable()) {
      if (held_max_ < held_max) client.wake();
      request(held_max);
      return PollOutcome::none_yet;
    }
    request(0);
    waiting_.notify(ErrorCode::none);  // their request has ended
    if (is_closing_)
      return Failure(ClientError{ErrorCode::closed, "group " + options_.group + ": this worker has left"});
    if (consumer_->has_records()) {
      consumer_->take(scratch_, add);
      client.wake();  // for the acknowledgements of gaps, and for other threads that wait here
    } else if (ConsumerError error = consumer_->take_error(); error.code != ErrorCode::none) {
      const std::string_view topic = options_.topics.size() == 1 ? options_.topics.front() : std::string_view();
      return Failure(client.explain({error.code, std::move(error.text)}, {"read", topic, options_.group}));
    } else if (error_) {
      return Failure(client.explain(*std::exchange(error_, std::nullopt), {.group = options_.group}));
    } else {
      return PollOutcome::end;
    }
  }
  return PollOutcome::records;
}

void JobReader::notify_readable(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  waiting_.add(std::move(waiter));
  if (held_max_ == 0 || is_readable()) waiting_.notify(ErrorCode::none);
}

// --- The group's settings, and the end of a bounded read

void JobReader::start_next_step() {
  if (!is_group_prepared_) return prepare_group();
  if (options_.is_unbounded) return;
  if (!ends_) return find_ends();
  if (!ends_->empty()) check_ends();
}

// A step that has failed is started again: at once after a retriable error, and otherwise by the next take().
template <class T, class Then>
void JobReader::run_step(const admin::Future<T>& step, Then then) {
  is_step_running_ = true;
  step.finally([this, then, alive = std::weak_ptr<bool>(is_alive_)](Result<T, admin::Error> outcome) {
    if (alive.expired()) return;
    is_step_running_ = false;
    if (outcome.ok()) {
      then(*outcome);
      request(held_max_);
    } else if (!admin::should_retry(outcome.error())) {
      error_ = {outcome.error().code, outcome.error().what()};
    }
  });
}

void JobReader::prepare_group() {
  const auto prepared = admin::prepare_queue({.scheduler = scheduler_}, options_.group,
                                             share_reset_text(settings_.reset), settings_.fetcher.read_committed);
  run_step(prepared, [this](const std::string& warning) {
    is_group_prepared_ = true;
    if (!warning.empty()) warn(warning);
  });
}

void JobReader::find_ends() {
  const admin::Admin cluster{.scheduler = scheduler_, .confirms_unknown_topics = true};
  run_step(admin::fetch_nonempty_ends(cluster, options_.topics), [this](const auto& ends) { ends_ = ends; });
}

void JobReader::check_ends() {
  const admin::Admin cluster{.scheduler = scheduler_, .confirms_unknown_topics = true};
  const auto fetch = [cluster, group = options_.group, topic = ends_->begin()->first.topic](admin::Done) {
    return admin::fetch_share_offsets(cluster, group)
        .then([=](const admin::ShareOffsets& progress) -> admin::Future<admin::ShareOffsets> {
          if (progress.contains({topic, PartitionIndex(0)})) return progress;
          // This fails if the topic was deleted, whose end the group would never reach.
          return admin::fetch_metadata(cluster, {topic}).then([progress](const admin::Metadata&) { return progress; });
        });
  };
  run_step(scheduler_->wait(scheduler_->now() + kEndCheckInterval, nullptr).then(fetch),
           [this](const admin::ShareOffsets& progress) {
             for (const auto& [partition, offsets] : progress) {
               if (offsets.dead_letter_problem.empty() || std::exchange(has_warned_of_dead_letters_, true)) continue;
               warn("this worker cannot stop until the dead letters are written, but " + offsets.dead_letter_problem);
             }
             std::erase_if(*ends_, [&](const auto& end) {
               const auto at = progress.find(end.first);
               // Apache Kafka stores the start offset one acknowledgement late, but its lag is exact.
               return at != progress.end() && (at->second.start >= end.second || at->second.lag == 0);
             });
           });
}

// --- Outcomes

void JobReader::finish(const TopicPartition& partition, Offset offset, ShareConsumer::Outcome outcome,
                       std::string_view reason) {
  const SharedClient::Locked client = client_->lock();
  if (held_max_ > 0 || !consumer_->is_lingering()) {
    client->update_time(monotonic_now());
    client.wake();
  }
  consumer_->acknowledge(partition, offset, outcome, reason);
}

bool JobReader::holds(const TopicPartition& partition, Offset offset) const {
  const SharedClient::Locked client = client_->lock();
  return consumer_->holds(partition, offset);
}

void JobReader::commit(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  consumer_->commit(
      [&network = client->network(), waiter = std::move(waiter), group = options_.group](ErrorCode error) {
        waiter.first->add(waiter.second, error,
                          explain_denial(network, error, unconfirmed_text(group, error), {"read", {}, group}));
      });
  client.wake();
}

void JobReader::close(Duration timeout, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  client->update_time(monotonic_now());
  is_closing_ = true;
  consumer_->close(timeout);
  close_waiters_.add(std::move(waiter));
  client.wake();
}

}  // namespace ottla
