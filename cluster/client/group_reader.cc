#include "cluster/client/group_reader.h"

#include <algorithm>
#include <utility>

#include "core/base/uuid.h"
#include "core/model/limits.h"
#include "core/os/posix_clock.h"
#include "core/os/posix_entropy.h"

namespace ottla {
namespace {

// How long it may take until a new assignment is noticed.
constexpr Duration kAssignmentCheckInterval = Duration::from_ms(50);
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

}  // namespace

std::string GroupReader::commit_error_text(const std::string& group, ErrorCode error) {
  return "group " + group + " cannot commit its offsets: " + std::string(error_info(error).description);
}

GroupReader::GroupReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings, Options options)
    : client_(std::move(client)),
      group_(options.group),
      is_unbounded_(options.is_unbounded),
      auto_commit_(consumer_options(options, settings).auto_commit),
      log_(std::move(options.log)),
      poll_records_max_(settings.poll_records_max()),
      takeover_id_(options.takeover_id) {
  SharedClient::Locked locked = client_->lock();
  consumer_ = &locked->add_consumer(consumer_options(options, settings));
  locked.add_observer(*this);
  options.is_manual ? (void)locked.await_turn(monotonic_now() + kCommitMin) : locked.wake();  // needs the first tick
}

GroupReader::~GroupReader() {
  const SharedClient::Locked client = client_->lock();
  client.remove_observer(*this);
  for (const auto& [queue, tag] : waiting_) queue->add(tag, ErrorCode::closed, {});
  for (const auto& [queue, tag] : close_waiters_) queue->add(tag, ErrorCode::closed, {});
  for (const auto& [partition, waiter] : position_waiters_) waiter.first->add(waiter.second, ErrorCode::closed, {});
  client->remove(*consumer_);
}

Result<GroupReader::Outcome, ClientError> GroupReader::poll(RecordColumns& records, Instant deadline) {
  while (true) {
    records = RecordColumns();
    GroupConsumer::PollResult taken;
    {
      SharedClient::Locked client = client_->lock();
      client->update_time(monotonic_now());
      consumer_->hold_from({});
      if (!await_readable(client, deadline)) return Outcome::none_yet;
      if (!prefetched_) {
        if (consumer_->has_changes()) return Outcome::none_yet;
        if (error_.code == ErrorCode::none) return Outcome::end;
        ConsumerError last_error = std::exchange(error_, {});
        return Failure(ClientError{last_error.code, std::move(last_error.text)});
      }
      taken = *std::exchange(prefetched_, std::nullopt);
      client.wake();  // the fetch buffer has space again
    }
    auto read = decode_records(taken, records);
    const SharedClient::Locked client = client_->lock();
    client->update_time(monotonic_now());
    if (!read.ok() && records.size() == 0) {
      consumer_->rewind();  // otherwise the group would commit past the unread records
      client.wake();
      return Failure(std::move(read).error());
    }
    const bool is_own = read.ok() && *read ? consumer_->deliver_first(records.offsets, std::move(taken.fetched))
                                           : consumer_->deliver(records.offsets, read.ok());
    records.member_incarnation = consumer_->member_incarnation();
    if (is_own && records.size() > 0) return Outcome::records;
  }
}

bool GroupReader::await_readable(SharedClient::Locked& client, Instant deadline) {
  while (!is_readable()) {
    if (monotonic_now() >= deadline) return false;
    // is_readable() may have left work for the client. After that turn, only the network can bring records.
    const Instant until = std::min(deadline, monotonic_now() + kAssignmentCheckInterval);
    client.await_turn(until);
    while (!consumer_->is_readable() && client.await_activity(until)) {
    }
  }
  return true;
}

Result<GroupReader::Polled, ClientError> GroupReader::poll_many(size_t count_max, const Ends& ends, Instant deadline) {
  Polled polled;
  std::map<TopicPartition, PolledPartition> partitions;  // that have moved
  size_t count = 0;
  size_t size = 0;
  while (count < count_max && size < limits::kArrowBatchSizeMax) {
    GroupConsumer::PollResult taken;
    {
      SharedClient::Locked client = client_->lock();
      client->update_time(monotonic_now());
      consumer_->hold_from(ends);
      const bool waits = partitions.empty() && !is_at_end(ends);
      const bool has_result = await_readable(client, waits ? deadline : Instant());
      if (has_result && error_.code != ErrorCode::none && !prefetched_ && partitions.empty()) {
        ConsumerError last_error = std::exchange(error_, {});
        return Failure(ClientError{last_error.code, std::move(last_error.text)});
      }
      if (!prefetched_) break;
      taken = *std::exchange(prefetched_, std::nullopt);
    }
    const TopicPartition partition = taken.fetched.partition;
    const Offset start = taken.fetched.position;
    RecordColumns records;
    const std::optional<Offset> next = deliver_part(std::move(taken), count_max - count, ends, records);
    if (!next) continue;
    PolledPartition& moved = partitions.try_emplace(partition, PolledPartition{partition, 0, start}).first->second;
    moved.next = *next;
    moved.record_count += records.size();
    count += records.size();
    size += records.payload_size();
    if (records.size() > 0) polled.records.push_back(std::move(records));
  }
  const SharedClient::Locked client = client_->lock();
  client.wake();  // the fetch buffer has space again, or other partitions are held
  for (const auto& [partition, position, end] : consumer_->progress()) {
    const Offset at = position.value_or(Offset(-1));
    partitions.try_emplace(partition, PolledPartition{partition, 0, at, at}).first->second.end =
        end.value_or(Offset(-1));
  }
  for (auto& [partition, polled_partition] : partitions) polled.partitions.push_back(std::move(polled_partition));
  polled.is_at_end = is_at_end(ends);
  return polled;
}

std::optional<Offset> GroupReader::deliver_part(GroupConsumer::PollResult taken, size_t count_max, const Ends& ends,
                                                RecordColumns& records) {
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
    if (records.size() > 0) {  // the damage is fetched again
      return consumer_->deliver(records.offsets, false) ? std::optional(Offset(records.offsets.back()) + 1)
                                                        : std::nullopt;
    }
    consumer_->rewind();
    error_ = {next.error().code, next.error().text};
    return std::nullopt;
  }
  const bool is_own = is_whole ? consumer_->deliver(records.offsets)
                               : consumer_->deliver_below(*next, records.offsets, std::move(taken.fetched));
  return is_own && *next > start ? std::optional(*next) : std::nullopt;
}

bool GroupReader::is_at_end(const Ends& ends) const {
  if (!is_unbounded_ && consumer_->reached_all_end_offsets()) return true;
  if (ends.empty()) return false;
  const auto all = consumer_->progress();
  return !all.empty() && std::ranges::all_of(all, [&](const GroupConsumer::Progress& progress) {
    const auto end = ends.find(progress.partition);
    return end != ends.end() && progress.position.value_or(Offset(0)) >= end->second;
  });
}

Result<bool, ClientError> GroupReader::decode_records(const GroupConsumer::PollResult& taken, RecordColumns& records) {
  const Bytes& source = taken.fetched.records;
  if (!decoded_ || decoded_->source.view().data() != source.view().data()) {
    decoded_ = Decoded{.source = source, .records = {}};
    decoded_->outcome = read_columns(taken.fetched, taken.end, scratch_, decoded_->records);
  }
  RecordColumns& all = decoded_->records;
  const auto first =
      static_cast<size_t>(std::ranges::lower_bound(all.offsets, taken.fetched.position.value()) - all.offsets.begin());
  const size_t end = first + std::min(all.size() - first, poll_records_max_);
  const bool has_more = end < all.size();
  records = first == 0 && !has_more ? std::move(all) : all.slice(first, end);
  if (has_more) return true;
  auto outcome = std::move(decoded_->outcome);
  decoded_.reset();
  if (!outcome.ok()) return outcome;
  return false;
}

void GroupReader::store_offset(const TopicPartition& partition, Offset next) {
  const SharedClient::Locked client = client_->lock();
  consumer_->store_offset(partition, next);
}

void GroupReader::ack(const TopicPartition& partition, Offset offset) {
  const SharedClient::Locked client = client_->lock();
  consumer_->ack(partition, offset);
}

void GroupReader::mark_committed(const TopicPartition& partition, Offset next) {
  const SharedClient::Locked client = client_->lock();
  consumer_->mark_committed(partition, next);
}

bool GroupReader::is_assignment_valid() const {
  const SharedClient::Locked client = client_->lock();
  return consumer_->is_assignment_valid();
}

OffsetAndEpoch GroupReader::with_epoch(const TopicPartition& partition, Offset next) const {
  const SharedClient::Locked client = client_->lock();
  return consumer_->with_epoch(partition, next);
}

std::function<ConsumerGroupMetadata()> GroupReader::group_metadata() const {
  const SharedClient::Locked locked = client_->lock();
  return [client = client_, get = consumer_->group_metadata()] {
    const SharedClient::Locked here = client->lock();
    return get();
  };
}

Result<void, ClientError> GroupReader::commit(Instant deadline) {
  const auto result = std::make_shared<std::optional<ErrorCode>>();
  const Instant until = std::max(deadline, monotonic_now() + kCommitMin);
  SharedClient::Locked client = client_->lock();
  consumer_->commit(until - monotonic_now(), [result](ErrorCode error) { *result = error; });
  while (!*result && client.await_turn(until)) {
  }
  const ErrorCode error = result->value_or(ErrorCode::timed_out);
  if (error == ErrorCode::none) return {};
  return Failure(ClientError{error, commit_error_text(group_, error)});
}

Result<void, ClientError> GroupReader::close(Instant deadline) {
  auto committed = auto_commit_ ? commit(deadline) : Result<void, ClientError>();
  if (!committed.ok() && committed.error().code == ErrorCode::unknown_member_id) committed = {};  // fenced already
  SharedClient::Locked client = client_->lock();
  consumer_->leave();
  while (!consumer_->has_left() && client.await_turn(deadline)) {
  }
  takeover_id_.reset();
  return committed;
}

// --- Non-blocking calls

bool GroupReader::is_readable() {
  if (prefetched_ || error_.code != ErrorCode::none) return true;
  GroupConsumer::PollResult taken;
  if (consumer_->poll(taken)) {
    prefetched_ = std::move(taken);
    return true;
  }
  error_ = consumer_->take_error();
  if (error_.code == ErrorCode::none && consumer_->is_leaving()) {
    error_ = {ErrorCode::closed, "group " + group_ + ": this member has left"};
  }
  return error_.code != ErrorCode::none || consumer_->has_changes() ||
         (!is_unbounded_ && consumer_->reached_all_end_offsets());
}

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
  if (!waiting_.empty() && (prefetched_ || error_.code != ErrorCode::none || consumer_->is_readable())) {
    consumer_->set_waiting(false);
    for (const auto& [queue, tag] : std::exchange(waiting_, {})) queue->add(tag, ErrorCode::none, {});
  }
  report_positions();
  if (!close_waiters_.empty() && consumer_->has_left()) {
    takeover_id_.reset();
    const ErrorCode error = *last_commit_;
    for (const auto& [queue, tag] : std::exchange(close_waiters_, {})) {
      queue->add(tag, error, error == ErrorCode::none ? std::string() : commit_error_text(group_, error));
    }
  }
}

void GroupReader::notify_readable(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  if (is_readable()) return waiter.first->add(waiter.second, ErrorCode::none, {});
  waiting_.push_back(std::move(waiter));
  consumer_->set_waiting(true);
  client.wake();
}

void GroupReader::commit(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  consumer_->commit(kCommitMin, [waiter = std::move(waiter), group = group_](ErrorCode error) {
    waiter.first->add(waiter.second, error, error == ErrorCode::none ? std::string() : commit_error_text(group, error));
  });
  client.wake();
}

void GroupReader::close(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  last_commit_ = std::make_shared<ErrorCode>(ErrorCode::none);
  if (auto_commit_) {
    consumer_->commit(kCommitMin, [outcome = last_commit_](ErrorCode error) {
      if (error != ErrorCode::unknown_member_id) *outcome = error;  // as above
    });
  }
  consumer_->leave();
  close_waiters_.push_back(std::move(waiter));
  client.wake();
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
    return Failure(ClientError{ErrorCode::invalid_group_id, "only a member of a group can subscribe; name the group"});
  }
  if (subscribes_.value_or(subscribe) != subscribe) {
    return Failure(
        ClientError{ErrorCode::invalid_state, "a consumer subscribes or assigns partitions manually, not both"});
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
                               "cannot read the expression " + pattern + ": " + compiled.error().text});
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

// --- Non-blocking position and commit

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
  consumer_->commit(partition, next, kCommitTimeout, [waiter = std::move(waiter), group = group_](ErrorCode error) {
    waiter.first->add(waiter.second, error, error == ErrorCode::none ? std::string() : commit_error_text(group, error));
  });
  client.wake();
}

}  // namespace ottla
