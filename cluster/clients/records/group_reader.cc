#include "cluster/clients/records/group_reader.h"

#include <algorithm>
#include <utility>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/records/group_end.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/limits/patterns.h"
#include "core/foundation/model/limits/schema_clients.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla {
namespace {

constexpr Duration kCommitMin = Duration::from_s(5);

GroupConsumerOptions consumer_options(const GroupReader::Options& options, const ClientSettings& settings) {
  PosixEntropy entropy;
  GroupConsumerOptions made = settings.group_consumer();
  made.member.group = options.group;
  made.member.id = Uuid::random(entropy).text();
  made.member.topics = options.topics;
  if (options.takeover_id != nullptr) made.member.takeover_id = *options.takeover_id;
  made.is_unbounded = options.is_unbounded;
  made.wall_clock = wall_now;
  made.member.manual_assignment = made.reports_rebalances = options.is_manual;
  made.auto_commit &= options.auto_commit && !options.group.empty();
  made.fetcher.first_fetch_at_once = options.is_manual;
  return made;
}

std::string commit_error_text(const ClientNetwork& network, const std::string& group, ErrorCode error) {
  if (error == ErrorCode::none) return {};
  return explain_denial(network, error,
                        "group " + group + " cannot commit its offsets: " + std::string(error_info(error).description),
                        {.operation = "read", .group = group});
}

std::function<void(ErrorCode)> report_commit(const ClientNetwork& network, Waiter waiter, std::string group) {
  return [&network, waiter = std::move(waiter), group = std::move(group)](ErrorCode error) {
    waiter.first->add(waiter.second, error, commit_error_text(network, group, error));
  };
}

}  // namespace

GroupReader::GroupReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings, Options options)
    : client_(std::move(client)),
      group_(options.group),
      auto_commit_(consumer_options(options, settings).auto_commit),
      log_(std::move(options.log)),
      poll_records_max_(settings.poll_records_max()),
      takeover_id_(options.takeover_id) {
  SharedClient::Locked locked = client_->lock();
  const GroupConsumerOptions chosen = consumer_options(options, settings);
  consumer_ = &locked->add_consumer(chosen);
  network_ = &locked->network();
  if (!options.is_unbounded) {
    const auto warn = [this](std::string_view what, const TopicPartition& partition) {
      if (log_ == nullptr) return;
      client_->call_later([log = log_, group = group_, text = std::string(what), partition] {
        log->warn(text, {{"group", group}, {"topic", partition.topic}, {"partition", partition.partition.value()}});
      });
    };
    locked->update_time(monotonic_now());
    end_ = std::make_shared<GroupEnd>(locked.scheduler(), *consumer_, chosen, warn);
  }
  locked.add_observer(*this);
  options.is_manual ? (void)locked.await_turn(monotonic_now() + kCommitMin) : locked.wake();  // needs the first tick
}

GroupReader::~GroupReader() {
  const SharedClient::Locked client = client_->lock();
  client.remove_observer(*this);
  end_.reset();
  waiting_.notify(ErrorCode::closed);
  close_waiters_.notify(ErrorCode::closed);
  for (const auto& [partition, waiter] : position_waiters_) waiter.first->add(waiter.second, ErrorCode::closed, {});
  client->remove(*consumer_);
}

Result<PollOutcome, ClientError> GroupReader::poll(size_t count_max, RecordSlice& records) {
  const std::lock_guard polling(poll_mutex_);
  while (true) {
    GroupConsumer::PollResult taken;
    {
      SharedClient::Locked client = client_->lock();
      client->update_time(monotonic_now());
      if (const auto position = decoded_ ? consumer_->deliverable() : std::nullopt) {
        auto delivered = deliver_decoded(*position, std::min(count_max, poll_records_max_), records);
        if (!delivered.ok()) {
          client.wake();
          return Failure(std::move(delivered).error());
        }
        if (records.count > 0) return PollOutcome::records;
      }
      consumer_->hold_from(ends_ = {});
      OTTLA_TRY(const PollOutcome outcome, take_fetch(client, taken));
      if (outcome != PollOutcome::records) return outcome;
    }
    const auto columns = std::make_shared<RecordColumns>();
    auto read = read_columns(taken.fetched, taken.end, scratch_, *columns);
    decoded_ = {columns, std::nullopt};
    if (!read.ok())
      decoded_->error = client_->lock().explain(std::move(read).error(), {"read", taken.fetched.partition.topic});
  }
}

Result<void, ClientError> GroupReader::deliver_decoded(Offset position, size_t count_max, RecordSlice& records) {
  const std::vector<int64_t>& all = decoded_->records->offsets;
  const std::span<const int64_t> rest(std::ranges::lower_bound(all, position.value()), all.end());
  const auto offsets = rest.first(std::min(rest.size(), count_max));
  records = {decoded_->records, all.size() - rest.size(), offsets.size()};
  if (offsets.size() == rest.size() && !decoded_->error) {
    consumer_->deliver(offsets);
  } else if (!offsets.empty()) {
    consumer_->deliver_below(Offset(offsets.back()) + 1, offsets);
  } else {
    consumer_->fetch_again();  // otherwise the group would commit past the unread records
    return Failure(*decoded_->error);
  }
  return {};
}

Result<PollOutcome, ClientError> GroupReader::take_fetch(SharedClient::Locked& client,
                                                         GroupConsumer::PollResult& taken) {
  update_waiting();
  if (error_) return Failure(*std::exchange(error_, std::nullopt));
  const bool has_fetch = consumer_->poll(taken);
  client.wake();  // the fetch buffer has space again, or the poll has left other work
  if (has_fetch) {
    decoded_.reset();
    return PollOutcome::records;
  }
  if (ConsumerError error = consumer_->take_error(); error.code != ErrorCode::none) {
    return Failure(ClientError{error.code, std::move(error.text)});
  }
  if (consumer_->is_leaving()) {
    return Failure(ClientError{ErrorCode::closed, "group " + group_ + ": this member has left"});
  }
  if (consumer_->has_changes()) return PollOutcome::rebalance;
  if (end_ != nullptr && end_->has_error())
    return Failure(client.explain(end_->take_error(), {.operation = "read", .group = group_}));
  return is_at_end({}) ? PollOutcome::end : PollOutcome::none_yet;
}

Result<PollOutcome, ClientError> GroupReader::poll_many(size_t count_max, const Ends& ends, Polled& polled) {
  const std::lock_guard polling(poll_mutex_);
  polled = Polled();
  std::map<TopicPartition, PolledPartition> partitions;  // that have moved
  PollOutcome outcome = PollOutcome::none_yet;
  size_t count = 0;
  size_t size = 0;
  while (count < count_max && size < limits::kArrowBatchSizeMax) {
    GroupConsumer::PollResult taken;
    {
      SharedClient::Locked client = client_->lock();
      client->update_time(monotonic_now());
      consumer_->hold_from(ends_ = ends);
      auto took = take_fetch(client, taken);
      if (!took.ok() && partitions.empty()) return took;
      if (!took.ok()) {
        error_ = std::move(took).error();
        break;
      }
      outcome = *took;
      if (outcome != PollOutcome::records) break;
    }
    const TopicPartition partition = taken.fetched.partition;
    const Offset start = taken.fetched.position;
    RecordColumns records;
    const std::optional<Offset> next = deliver_part(taken, count_max - count, ends, records);
    if (!next) continue;
    PolledPartition& moved = partitions.try_emplace(partition, PolledPartition{partition, 0, start}).first->second;
    moved.next = *next;
    moved.record_count += records.size();
    count += records.size();
    size += records.payload_size();
    if (records.size() > 0) polled.records.push_back(std::move(records));
  }
  if (!partitions.empty()) outcome = PollOutcome::records;
  const SharedClient::Locked client = client_->lock();
  for (const auto& [partition, position, end] : consumer_->progress()) {
    const Offset at = position.value_or(Offset(-1));
    partitions.try_emplace(partition, PolledPartition{partition, 0, at, at}).first->second.end =
        end.value_or(Offset(-1));
  }
  for (auto& [partition, polled_partition] : partitions) polled.partitions.push_back(std::move(polled_partition));
  polled.is_at_end = is_at_end(ends);
  return outcome == PollOutcome::none_yet && polled.is_at_end ? PollOutcome::end : outcome;
}

std::optional<Offset> GroupReader::deliver_part(const GroupConsumer::PollResult& taken, size_t count_max,
                                                const Ends& ends, RecordColumns& records) {
  const CompletedFetch& fetched = taken.fetched;
  const Offset start = fetched.position;
  const Offset last = taken.end.value_or(Offset(INT64_MAX));
  const auto given = ends.find(fetched.partition);
  auto next = read_first_columns(fetched, given == ends.end() ? last : std::min(last, given->second), count_max,
                                 scratch_, records);
  const bool is_whole = next.ok() && *next >= std::min(last, fetched.next());
  const SharedClient::Locked client = client_->lock();
  client->update_time(monotonic_now());
  if (!next.ok()) {
    if (!consumer_->holds(fetched.partition, taken.assignment_id)) return std::nullopt;  // the caller has moved on
    client.wake();
    const Offset after = records.size() > 0 ? Offset(records.offsets.back()) + 1 : start;
    const bool has_moved = after > start && consumer_->deliver_below(after, records.offsets);
    consumer_->fetch_again();
    if (after == start) error_ = client.explain(std::move(next).error(), {"read", fetched.partition.topic});
    return has_moved ? std::optional(after) : std::nullopt;
  }
  const bool is_own = is_whole ? consumer_->deliver(records.offsets) : consumer_->deliver_below(*next, records.offsets);
  return is_own && *next > start ? std::optional(*next) : std::nullopt;
}

bool GroupReader::is_at_end(const Ends& ends) const {
  if (end_ != nullptr && end_->is_reached()) return true;
  if (ends.empty()) return false;
  const auto all = consumer_->progress();
  return !all.empty() && std::ranges::all_of(all, [&](const GroupConsumer::Progress& progress) {
    const auto end = ends.find(progress.partition);
    return end != ends.end() && progress.position.value_or(Offset(0)) >= end->second;
  });
}

// --- Acknowledgements and commits

void GroupReader::store_offset(const TopicPartition& partition, Offset next) {
  const SharedClient::Locked client = client_->lock();
  consumer_->store_offset(partition, next);
}

void GroupReader::ack(const TopicPartition& partition, Offset offset) {
  const SharedClient::Locked client = client_->lock();
  consumer_->ack(partition, offset);
}

void GroupReader::advance() {
  const SharedClient::Locked client = client_->lock();
  consumer_->advance();
}

bool GroupReader::has_processed() const {
  const SharedClient::Locked client = client_->lock();
  return consumer_->has_processed();
}

bool GroupReader::has_current() const {
  const SharedClient::Locked client = client_->lock();
  return consumer_->has_current();
}

void GroupReader::ack_processed() {
  const SharedClient::Locked client = client_->lock();
  consumer_->ack_processed();
}

void GroupReader::rewind(bool processed_too) {
  const SharedClient::Locked client = client_->lock();
  consumer_->rewind(processed_too);
  client.wake();
}

bool GroupReader::is_assignment_valid() const {
  const SharedClient::Locked client = client_->lock();
  return consumer_->is_assignment_valid();
}

Result<GroupReader::TransactionOffsets, ClientError> GroupReader::offsets_for_transaction() {
  const SharedClient::Locked locked = client_->lock();
  const std::optional<MemberOffsets> ends = consumer_->offsets_for_transaction();
  if (!ends) {
    const std::string why = " has removed this member, so other members get these records; abort, and fetch new ones";
    return Failure(ClientError{ErrorCode::unknown_member_id, "group " + group_ + why});
  }
  return TransactionOffsets{*ends, [client = client_, get = consumer_->group_metadata()] {
                              const SharedClient::Locked here = client->lock();
                              return get();
                            }};
}

void GroupReader::mark_committed() {
  const SharedClient::Locked client = client_->lock();
  consumer_->mark_committed();
}

void GroupReader::commit(Duration timeout, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  client->update_time(monotonic_now());
  consumer_->commit(std::max(timeout, kCommitMin), report_commit(client->network(), std::move(waiter), group_));
  client.wake();
}

void GroupReader::close(Duration timeout, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  client->update_time(monotonic_now());
  if (auto_commit_) {
    *last_commit_ = ErrorCode::timed_out;
    consumer_->commit(timeout, [outcome = last_commit_](ErrorCode error) {
      *outcome = error == ErrorCode::unknown_member_id ? ErrorCode::none : error;  // it was fenced already
    });
  }
  consumer_->leave();
  close_waiters_.add(std::move(waiter));
  close_deadline_ = monotonic_now() + timeout;
  (void)client.scheduler().wait(close_deadline_, nullptr);  // so the client takes a turn then
  client.wake();
}

// --- Notifications

void GroupReader::log_warnings() {
  if (const auto timeout = consumer_->take_poll_timeout()) {
    client_->call_later([log = log_, group = group_, timeout] {
      constexpr std::string_view kWhat = "did not poll for max.poll.interval.ms, so it leaves the group";
      if (!timeout->partition) return log->warn(kWhat, {{"group", group}});
      log->warn(kWhat, {{"group", group},
                        {"topic", timeout->partition->topic},
                        {"partition", timeout->partition->partition.value()},
                        {"offset", timeout->offset.value()}});
    });
  }
  for (const auto& truncated : consumer_->take_truncations()) {
    client_->call_later([log = log_, group = group_, truncated] {
      const auto& [partition, truncation] = truncated;
      log->warn("the log was truncated, so the consumer moves back", {{"group", group},
                                                                      {"topic", partition.topic},
                                                                      {"partition", partition.partition.value()},
                                                                      {"from", truncation.from.value()},
                                                                      {"to", truncation.to.value()}});
    });
  }
}

void GroupReader::on_turn() {
  if (log_ != nullptr) log_warnings();
  if (end_ != nullptr) end_->tick();
  update_waiting();
  report_positions();
  if (!close_waiters_.empty() && (consumer_->has_left() || monotonic_now() >= close_deadline_)) {
    takeover_id_.reset();
    close_waiters_.notify(*last_commit_, commit_error_text(*network_, group_, *last_commit_));
  }
}

void GroupReader::update_waiting() {
  waiting_.forget_abandoned();
  const bool has_error = error_ || (end_ != nullptr && end_->has_error());
  if (!waiting_.empty() && (has_error || consumer_->is_readable() || is_at_end(ends_)))
    waiting_.notify(ErrorCode::none);
  const bool waits = !waiting_.empty();
  if (std::exchange(is_waiting_, waits) != waits) consumer_->set_waiting(waits);
}

void GroupReader::notify_readable(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  waiting_.add(std::move(waiter));
  update_waiting();
}

// --- Subscription, manual assignment, seek and pause

namespace {

constexpr Pattern::Bounds kPatternBounds{.text_size_max = limits::kPatternSizeMax,
                                         .program_size_max = limits::kPatternProgramMax,
                                         .depth_max = limits::kPatternDepthMax};
constexpr Duration kCommitTimeout = Duration::from_s(30);

ClientError not_assigned(const TopicPartition& partition) {
  return {ErrorCode::invalid_state, "this consumer does not have " + partition.text()};
}

}  // namespace

Result<void, ClientError> GroupReader::set_subscription_type(bool subscribe) {
  if (subscribe && group_.empty()) {
    return Failure(ClientError{ErrorCode::invalid_group_id, "only a group member can subscribe; specify a group"});
  }
  if (subscribes_.value_or(subscribe) != subscribe) {
    return Failure(
        ClientError{ErrorCode::invalid_state, "a consumer can subscribe or assign partitions manually, but not both"});
  }
  subscribes_ = subscribe;
  return {};
}

Result<void, ClientError> GroupReader::subscribe(std::vector<std::string> topics) {
  const SharedClient::Locked client = client_->lock();
  OTTLA_TRY_DONE(set_subscription_type(true));
  consumer_->subscribe(std::move(topics));
  client.wake();
  return {};
}

Result<void, ClientError> GroupReader::subscribe(const std::string& pattern) {
  auto compiled = Pattern::compile(pattern, kPatternBounds);
  if (!compiled.ok()) {
    return Failure(ClientError{ErrorCode::invalid_regular_expression,
                               "cannot parse the expression " + pattern + ": " + compiled.error().text});
  }
  const SharedClient::Locked client = client_->lock();
  OTTLA_TRY_DONE(set_subscription_type(true));
  consumer_->subscribe(std::move(compiled).value());
  client.wake();
  return {};
}

Result<void, ClientError> GroupReader::assign(MemberPartitions partitions) {
  const SharedClient::Locked client = client_->lock();
  OTTLA_TRY_DONE(set_subscription_type(false));
  consumer_->assign(std::move(partitions));
  client.wake();
  return {};
}

std::vector<GroupConsumer::PartitionChange> GroupReader::poll_rebalance() {
  const SharedClient::Locked client = client_->lock();
  return consumer_->poll_rebalance();
}

template <class Act>
Result<void, ClientError> GroupReader::with_partition(const TopicPartition& partition, Act&& act) {
  const SharedClient::Locked client = client_->lock();
  if (!act()) return Failure(not_assigned(partition));
  client.wake();
  return {};
}

Result<void, ClientError> GroupReader::seek(const TopicPartition& partition, Offset to) {
  return with_partition(partition, [&] { return consumer_->seek(partition, to); });
}

Result<void, ClientError> GroupReader::seek(const TopicPartition& partition, Timestamp to) {
  return with_partition(partition, [&] { return consumer_->seek(partition, to); });
}

Result<void, ClientError> GroupReader::pause(const TopicPartition& partition, bool pauses) {
  return with_partition(partition, [&] { return consumer_->pause(partition, pauses); });
}

// --- Positions, and commits of explicit offsets

void GroupReader::find_position(const TopicPartition& partition, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  position_waiters_.emplace_back(partition, std::move(waiter));
  report_positions();
  client.wake();
}

void GroupReader::report_positions() {
  std::erase_if(position_waiters_, [this](const auto& entry) {
    const auto& [partition, waiter] = entry;
    const auto& [queue, tag] = waiter;
    if (!consumer_->owns(partition)) {
      const ClientError error = not_assigned(partition);
      queue->add(tag, error.code, error.text);
      return true;
    }
    const std::optional<Offset> position = consumer_->position(partition);
    if (position) queue->add({Delivery{tag, ErrorCode::none, partition.partition, *position}});
    if (position) return true;
    const ConsumerError failure = consumer_->take_error();
    if (failure.code != ErrorCode::none) queue->add(tag, failure.code, failure.text);
    return failure.code != ErrorCode::none;
  });
}

void GroupReader::commit(const TopicPartition& partition, Offset next, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  consumer_->commit(partition, next, kCommitTimeout, report_commit(client->network(), std::move(waiter), group_));
  client.wake();
}

}  // namespace ottla
