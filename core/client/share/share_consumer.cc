#include "core/client/share/share_consumer.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/utf8.h"
#include "core/foundation/model/limits/produce.h"

namespace ottla {
namespace {

constexpr Duration kLeaderTurn = Duration::from_ms(100);  // how long one leader may keep other requests waiting
constexpr Duration kLeaderWaitMin = Duration::from_ms(20);
constexpr Duration kLeaveTimeout = Duration::from_s(2);

std::string share_error_text(ErrorCode error) {
  if (error == ErrorCode::group_id_not_found) return "it is not a share group; give the queue a group of its own";
  if (error == ErrorCode::unsupported_version)
    return "queues require share groups, which Apache Kafka has had since 4.2";
  return std::string(error_info(error).description);
}

// Cuts between two characters, and marks the cut.
std::string cut_reason(std::string_view reason) {
  constexpr std::string_view kMark = "...";
  if (reason.size() <= limits::kRecordErrorSizeMax) return std::string(reason);
  size_t size = 0;
  for (size_t next = 0; next + kMark.size() <= limits::kRecordErrorSizeMax; next += utf8_step(reason.substr(next)).size)
    size = next;
  return std::string(reason.substr(0, size)).append(kMark);
}

}  // namespace

ShareConsumer::ShareConsumer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin,
                             ShareConsumerOptions options)
    : options_(std::move(options)),
      network_(network),
      metadata_(metadata),
      coordinator_(network, metadata, admin, options_.member),
      channel_(network.open_channel()) {
  for (const std::string& topic : options_.member.topics) metadata.add_topic(topic);
}

void ShareConsumer::tick() {
  if (is_closed_) return complete_commits();
  if (has_started_) member_.tick();
  for (auto& [leader, session] : sessions_) session.tick();
  if (close_deadline_ != Instant::never()) return continue_close();
  if (held_max_ > 0) check_membership();
  if (held_max_ > 0 && !is_fetching()) fetch();
  // The next records may crash the process, so the other leaders get their acknowledgements before those come.
  const bool at_once = !commits_.empty() || is_fetching();
  for (auto& [leader, session] : sessions_) session.flush(at_once);
  complete_commits();
}

Instant ShareConsumer::next_deadline() const {
  if (is_closed_) return Instant::never();
  Instant next = has_started_ ? std::min(close_deadline_, member_.next_deadline()) : close_deadline_;
  for (const auto& [leader, session] : sessions_) next = std::min(next, session.next_deadline());
  return next;
}

bool ShareConsumer::awaits_response() const {
  return coordinator_.pending_responses > 0 ||
         std::ranges::any_of(sessions_, [](const auto& session) { return session.second.awaits_response(); });
}

// --- Fetching

void ShareConsumer::request(int32_t held_max) {
  held_max_ = has_records() ? 0 : held_max;
  has_started_ |= held_max > 0;
}

bool ShareConsumer::is_fetching() const {
  return std::ranges::any_of(sessions_, [this](const auto& session) {
    return session.second.is_fetching() && !network_.is_unresponsive(session.first);
  });
}

// The assigned partitions, by their leaders.
ShareConsumer::Leaders ShareConsumer::find_leaders() {
  Leaders leaders;
  for (const TopicPartition& partition : member_.assigned()) {
    const ClientPartition* known = metadata_.find(partition);
    if (known == nullptr) metadata_.refresh();
    if (known == nullptr || known->leader == kNoBroker) continue;
    leaders[ClientNetwork::on_channel(known->leader, channel_)][partition] = metadata_.find(partition.topic)->id;
  }
  return leaders;
}

void ShareConsumer::fetch() {
  int64_t held = 0;
  for (const auto& [leader, session] : sessions_) held += session.held_count();
  if (held >= held_max_) return;
  const Leaders leaders = find_leaders();
  // It stays with a leader that has records, so that the fetches carry the acknowledgements.
  const bool stays = empty_fetches_ == 0 && network_.now() < turn_ends_at_;
  auto at = stays ? leaders.lower_bound(current_leader_) : leaders.upper_bound(current_leader_);
  for (size_t left = leaders.size(); left > 0; --left, ++at) {
    if (at == leaders.end()) at = leaders.begin();
    Listener& listener = *this;
    LeaderSession& session = sessions_.try_emplace(at->first, network_, options_, listener, at->first).first->second;
    if (!session.is_connected()) metadata_.refresh();  // the leader may have failed
    if (!session.can_fetch()) continue;
    if (!stays) turn_ends_at_ = network_.now() + kLeaderTurn;
    current_leader_ = at->first;
    ++empty_fetches_;
    return session.fetch(at->second, static_cast<int32_t>(held_max_ - held), fetch_wait(leaders.size(), held > 0));
  }
}

// A fetch that waits delays the acknowledgements of its session, and the records of all other leaders.
Duration ShareConsumer::fetch_wait(size_t leader_count, bool holds_records) const {
  const Duration wait_max = options_.fetcher.wait_max;
  if (leader_count == 1) return holds_records ? std::min(wait_max, kLeaderTurn) : wait_max;
  if (empty_fetches_ <= leader_count) return {};
  return std::min(wait_max, std::max(kLeaderWaitMin, kLeaderTurn / static_cast<int64_t>(leader_count - 1)));
}

void ShareConsumer::on_acquired(AcquiredFetch acquired) {
  buffer_.push_back(std::move(acquired));
  held_max_ = 0;
  empty_fetches_ = 0;
}

void ShareConsumer::take(DecompressionScratch& scratch, const Visitor& visit) {
  if (buffer_.empty()) return;
  const AcquiredFetch acquired = std::move(buffer_.front());
  buffer_.pop_front();
  const TopicPartition& partition = acquired.fetched.partition;
  LeaderSession& session = sessions_.find(acquired.leader)->second;
  auto range = acquired.ranges.begin();
  Offset next(0);
  // Acknowledges the acquired offsets from `next` up to `end`, for which no record has come.
  const auto skip_to = [&](Offset end, Outcome outcome) {
    for (; range != acquired.ranges.end(); ++range) {
      const Offset first = std::max(next, Offset(range->first_offset));
      const Offset until = std::min(end, Offset(range->last_offset + 1));
      if (first < until) session.acknowledge(partition, first, until, outcome, ++sequence_);
      if (end.value() <= range->last_offset) break;
    }
  };
  const auto read = for_each_record(acquired.fetched, scratch, [&](const BatchView&, const RecordView& record) {
    skip_to(record.offset(), Outcome::gap);
    if (range == acquired.ranges.end() || record.offset().value() < range->first_offset) return;
    next = record.offset() + 1;
    if (session.holds(partition, record.offset())) visit(partition, record, range->delivery_count);
  });
  skip_to(Offset(INT64_MAX), read.ok() ? Outcome::gap : Outcome::release);
  if (read.ok()) return;
  fail(ErrorCode::corrupt_message, "got damaged records in " + partition.text() + ", from offset " +
                                       std::to_string(std::max(next, acquired.fetched.position).value()) + " on");
}

// --- Errors

void ShareConsumer::check_membership() {
  for (const std::string& topic : options_.member.topics) {
    if (const ErrorCode error = metadata_.topic_error(topic); error != ErrorCode::none) on_error(error, topic);
  }
  const ErrorCode error = member_.fatal_error();
  if (error != ErrorCode::none) fail(error, "rejects this member: " + share_error_text(error));
}

void ShareConsumer::on_error(ErrorCode error, std::string_view topic) {
  if (is_retriable(error) && error != ErrorCode::corrupt_message) return metadata_.refresh();
  fail(error,
       (topic.empty() ? "cannot fetch" : "cannot read topic " + std::string(topic)) + ": " + share_error_text(error));
}

void ShareConsumer::fail(ErrorCode error, const std::string& what) {
  held_max_ = 0;
  if (!has_error()) error_ = {error, "group " + options_.member.group + " " + what};
}

void ShareConsumer::on_lost(const LostRecords& lost) {
  if (commit_error_ == ErrorCode::none) commit_error_ = lost.error;
  lost_.push_back(lost);
}

// --- Acknowledging and closing

bool ShareConsumer::acknowledge(const TopicPartition& partition, Offset offset, Outcome outcome,
                                std::string_view reason) {
  int64_t count = 0;
  // After a failover, both the old and the new leader's session may hold the record.
  for (auto& [leader, session] : sessions_) {
    if (session.holds(partition, offset))
      count += session.acknowledge(partition, offset, offset + 1, outcome, ++sequence_, cut_reason(reason));
  }
  return count > 0;
}

bool ShareConsumer::holds(const TopicPartition& partition, Offset offset) const {
  return std::ranges::any_of(sessions_, [&](const auto& session) { return session.second.holds(partition, offset); });
}

bool ShareConsumer::is_lingering() const {
  return std::ranges::any_of(sessions_, [](const auto& session) { return session.second.is_lingering(); });
}

void ShareConsumer::complete_commits() {
  const auto has_settled = [this](const auto& session) {
    return session.second.has_settled(commits_.front().sequence);
  };
  while (!commits_.empty() && std::ranges::all_of(sessions_, has_settled)) {
    const Commit commit = std::move(commits_.front());
    commits_.pop_front();
    // The commits that still wait cover the lost records, too.
    commit.done(commits_.empty() ? std::exchange(commit_error_, ErrorCode::none) : commit_error_);
  }
}

void ShareConsumer::close(Duration timeout) {
  close_deadline_ = std::min(close_deadline_, network_.now() + timeout);
  member_.leave();
}

void ShareConsumer::continue_close() {
  for (const AcquiredFetch& acquired : std::exchange(buffer_, {})) {
    LeaderSession& session = sessions_.find(acquired.leader)->second;
    for (const auto& range : acquired.ranges)
      session.acknowledge(acquired.fetched.partition, Offset(range.first_offset), Offset(range.last_offset + 1),
                          Outcome::unstarted, ++sequence_);
  }
  bool are_closed = true;
  for (auto& [leader, session] : sessions_) are_closed &= session.close();
  // A member that fails to leave holds no record back, so that is not worth a long wait.
  if (are_closed) close_deadline_ = std::min(close_deadline_, network_.now() + kLeaveTimeout);
  if ((are_closed && member_.has_left()) || close_deadline_ <= network_.now()) abandon();
}

void ShareConsumer::abandon() {
  if (!std::exchange(is_closed_, true)) network_.close_channel(channel_);
  for (auto& [leader, session] : sessions_) session.reset(ErrorCode::closed);
  buffer_.clear();
  complete_commits();
}

}  // namespace ottla
