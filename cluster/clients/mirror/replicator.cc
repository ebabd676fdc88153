#include "cluster/clients/mirror/replicator.h"

#include "core/foundation/model/limits/mirrors.h"

namespace ottla::mirror {
namespace {

constexpr Duration kReportInterval = Duration::from_ms(wire::MirrorAppendRequest::kReportAgeMaxMs / 6);
// Retriable errors count as a problem only after this time, because a failover in either cluster causes them too.
constexpr Duration kProblemAfter = Duration::from_s(10);
constexpr Duration kProblemBackoff = Duration::from_s(1);
constexpr Duration kClockSkewMax = Duration::from_s(60);

Timestamp mirrored_since(const TopicHandle& topic) {
  return MirrorToken::parse(topic.token).value_or(MirrorToken()).time;
}

}  // namespace

Replicator::Replicator(Host& host, const Cluster& source, const Cluster& target, int64_t rate)
    : host_(host), reads_(host, source, rate), tails_(host, target), appends_(host, target) {}

void Replicator::add(const SourceTopic& source, const std::string& token, const std::string& problem) {
  const auto found = topics_.find(source.name);
  if (found != topics_.end() && (found->second->token != token || found->second->problem != problem))
    remove(source.name);
  std::shared_ptr<Topic>& topic = topics_[source.name];
  if (topic == nullptr) topic = std::make_shared<Topic>(Topic{{source.name, token}});
  topic->source = source;
  topic->problem = problem;
  if (!problem.empty()) warn_once("topic " + source.name + ": " + problem);
  for (auto index = static_cast<int32_t>(topic->partitions.size()); index < source.partition_count; ++index) {
    topic->partitions.push_back({.problem = problem, .is_stopped = !problem.empty()});
    ++partition_count_;
    append({topic, index});
  }
}

void Replicator::remove(const std::string& name) {
  const auto removed = topics_.extract(name);
  if (removed.empty()) return;
  removed.mapped()->is_dropped = true;
  partition_count_ -= std::ssize(removed.mapped()->partitions);
}

Tokens Replicator::tokens() const {
  Tokens all;
  for (const auto& [name, topic] : topics_) all[name] = topic->token;
  return all;
}

void Replicator::turn() {
  for (const Append& done : appends_.poll()) on_appended(done);
  for (const Read& done : tails_.poll()) on_tail(done);
  reads_.set_paused(appends_.size() >= limits::kCopierFetchesSizeMax);
  for (const Read& done : reads_.poll()) on_read(done);
  reads_.set_paused(appends_.size() >= limits::kCopierFetchesSizeMax);
  if (host_.now() - shown_at_ < Duration::from_ms(200)) return;
  shown_at_ = host_.now();
  progress_.left = 0;
  for (const auto& [name, topic] : topics_) {
    for (const Partition& partition : topic->partitions)
      progress_.left += std::max<int64_t>(partition.source_end - std::max(partition.end, partition.source_start), 0);
  }
  host_.show(progress_);
}

// Idle partitions are polled together. Their requests cost the source about the same however many there are.
Instant Replicator::next_poll() const {
  return round_up(host_.now(), Duration::from_ms(50) * (1 + partition_count_ / 1000));
}

void Replicator::append(const PartitionCall& about, Bytes batches, Instant not_before) {
  Partition& partition = partition_of(about);
  // Batches are not kept for a retry: those of a few offline partitions would take all the memory.
  Append call{
      {about.topic, about.index, {}, batches.empty() ? kProblemAfter : Duration()}, partition.end, std::move(batches)};
  call.source_end = partition.source_end;
  call.problem = partition.problem.empty() ? common_problem_ : partition.problem;
  if (partition.cursor && partition.cursor->is_checked() && !partition.is_stopped) {
    call.skip_to = partition.cursor->end();
    if (wanted_start(partition) > partition.log_start) call.new_start = wanted_start(partition);
  }
  partition.reported_at = std::max(host_.now(), not_before);
  appends_.add(std::move(call), not_before);
}

void Replicator::read_source(const PartitionCall& about, bool at_once) {
  const Partition& partition = partition_of(about);
  Read read{{about.topic, about.index, topic_of(about).source.id, kProblemAfter}};
  partition.cursor->prepare(read);
  reads_.add(std::move(read), !partition.problem.empty() ? round_up(host_.now(), kProblemBackoff)
                              : at_once                  ? Instant()
                                                         : next_poll());
}

void Replicator::start_again(const PartitionCall& about, const std::string& problem) {
  Partition& partition = partition_of(about);
  const bool was_copying = partition.cursor.has_value();
  partition.cursor.reset();
  if (!problem.empty()) set_problem(about, problem);
  append(about, {}, !problem.empty() ? round_up(host_.now(), kProblemBackoff) : was_copying ? next_poll() : Instant());
}

void Replicator::on_appended(const Append& done) {
  Partition& partition = partition_of(done);
  if (done.has_missed()) {
    if (done.log_end < partition.end) partition.completion = {};
    partition.end = done.log_end;
    return start_again(done, "");
  }
  if (done.error != ErrorCode::none) {
    const bool is_passing =
        !done.batches.empty() && done.error != ErrorCode::kafka_storage_error &&
        (needs_metadata_refresh(done.error) || is_local(done.error) || done.error == ErrorCode::policy_violation);
    return start_again(done, is_passing || partition.is_stopped ? "" : "cannot append to the target: " + done.why());
  }
  if (!done.batches.empty()) {
    progress_.done += done.log_end - std::min(std::max(partition.end, partition.source_start), done.log_end);
    progress_.size += std::ssize(done.batches);
    set_problem(done, "");
  }
  if (partition.cursor) partition.completion = partition.cursor->completion();
  partition.end = done.log_end;
  partition.log_start = done.log_start;
  if (partition.is_stopped) return append(done, {}, round_up(host_.now(), kReportInterval));
  if (!partition.cursor && partition.log_start < partition.end)
    return tails_.add({{done.topic, done.index, {}, kProblemAfter}, partition.end - 1});
  const bool is_new = !partition.cursor;
  if (is_new) {
    const bool is_first_copy = !partition.has_history() && mirrored_since(*done.topic) >= started_at_;
    partition.cursor.emplace(partition.end, std::nullopt, Completion{is_first_copy ? kNeverComplete : host_.wall()});
  }
  read_source(done, is_new || partition.source_end > partition.end);
}

void Replicator::on_tail(const Read& read) {
  if (read.error == ErrorCode::offset_out_of_range) return start_again(read, "");
  if (read.error != ErrorCode::none) return start_again(read, "cannot read from the target: " + read.why());
  Partition& partition = partition_of(read);
  if (read.batches.empty())
    return tails_.add({{read.topic, read.index, {}, kProblemAfter}, read.offset},
                      read.is_response_empty ? next_poll() : Instant());
  try {
    for_each_batch(read.batches, [&](const BatchView& last) {
      // The copy was complete when this batch was written, or it had not begun.
      const Timestamp began = mirrored_since(*read.topic);
      const auto digest = last.next_offset() == partition.end ? std::optional(BatchDigest::of(last)) : std::nullopt;
      const bool is_plausible = last.max_timestamp() <= host_.wall() + kClockSkewMax;  // its producer has chosen it
      Completion completion = partition.completion;
      completion.at = std::max({completion.at, began, is_plausible ? last.max_timestamp() : began});
      partition.cursor.emplace(partition.end, digest, completion);
      return false;
    });
  } catch (const Error& error) {
    return start_again(read, std::string("cannot read from the target: ") + error.what());
  }
  read_source(read, true);
}

void Replicator::on_read(const Read& read) {
  Partition& partition = partition_of(read);
  SourceCursor next = *partition.cursor;
  SourceCursor::Step step = next.take(read, topic_of(read).source, host_.wall());
  if (step.needs_new_cursor) return start_again(read, "");
  if (step.may_lack_tombstones) {
    step.batches = {};
    step.problem =
        "the copy has lagged for longer than delete.retention.ms, so it may have missed tombstones and transaction "
        "markers. Delete the mirror to copy the topic again, or raise that setting at the source to continue";
  } else {
    partition.cursor = next;
  }
  if (!step.warning.empty() && partition.has_history()) {
    warn_once("partition " + read.name() + ": " + step.warning);
  } else if (!step.warning.empty()) {
    warn_once("topic " + read.topic->name +
              ": the source has deleted the first records of partitions whose mirror is still empty. That may have "
              "been before the mirror was created");
  }
  const std::string previous_problem = partition.problem;
  partition.is_stopped = step.is_final;
  // A problem with appends lasts until one succeeds.
  if (!step.problem.empty() || (step.batches.empty() && read.high_watermark <= partition.end))
    set_problem(read, step.problem);
  if (step.may_lack_tombstones) partition.source_end = read.high_watermark;  // for the lag in its report
  if (read.error == ErrorCode::none && step.problem.empty() && !read.diverges) {
    if (std::exchange(partition.source_end, read.high_watermark) != read.high_watermark)
      source_changed_at_ = host_.now();
    partition.source_start = read.log_start;
    partition.source_stable = read.last_stable;
    partition.read_at = read.sent_at;
    if (step.first > partition.end) partition.start_max = std::max(partition.start_max, step.first);
    if (!partition.checkpoint_end && read.sent_at > checkpoint_at_) partition.checkpoint_end = read.high_watermark;
  }
  const bool is_behind =
      partition.cursor->end() > partition.end ||
      (partition.cursor->is_checked() && std::min(wanted_start(partition), partition.end) > partition.log_start);
  const bool is_report_due = partition.problem != previous_problem ||
                             host_.now() >= round_up(partition.reported_at, kReportInterval) ||
                             (partition.read_at == read.sent_at && !std::exchange(partition.has_reported_end, true));
  if (is_behind || is_report_due || partition.is_stopped) return append(read, std::move(step.batches));
  read_source(read, read.error != ErrorCode::none || (!read.is_response_empty && partition.source_end > read.offset));
}

void Replicator::set_problem(const PartitionCall& about, const std::string& problem) {
  partition_of(about).problem = problem;
  if (!problem.empty())
    warn_once(problem.starts_with("cannot ") ? "topic " + about.topic->name + ": " + problem
                                             : "partition " + about.name() + ": " + problem);
}

void Replicator::warn_once(const std::string& text) {
  constexpr size_t kWarningsMax = 200;  // in an hour
  if (host_.now() - warned_since_ > Duration::from_s(3600)) warned_.clear(), warned_since_ = host_.now();
  if (warned_.size() == kWarningsMax || !warned_.insert(text).second) return;
  host_.warn(text);
  if (warned_.size() == kWarningsMax)
    host_.warn("further warnings are suppressed for an hour; `ottla mirror status` shows the problems of all topics");
}

std::optional<Offset> Replicator::copied_end(const TopicPartition& name) const {
  const auto topic = topics_.find(name.topic);
  if (topic == topics_.end() || name.partition.value() >= std::ssize(topic->second->partitions)) return std::nullopt;
  const Partition& partition = topic->second->partitions[name.partition.value()];
  return partition.cursor && partition.cursor->is_checked() && partition.problem.empty() ? std::optional(partition.end)
                                                                                         : std::nullopt;
}

void Replicator::begin_checkpoint() {
  checkpoint_at_ = host_.now();
  for (const auto& [name, topic] : topics_) {
    for (Partition& partition : topic->partitions)
      partition.checkpoint_start = partition.source_start, partition.checkpoint_end.reset();
  }
}

bool Replicator::reach_checkpoint() {
  const auto is_reached = [](const Partition& partition) {
    return !partition.problem.empty() || (partition.checkpoint_end && partition.end >= *partition.checkpoint_end);
  };
  for (const auto& [name, topic] : topics_) {
    if (!std::ranges::all_of(topic->partitions, is_reached)) return false;
  }
  for (const auto& [name, topic] : topics_) {
    for (Partition& partition : topic->partitions)
      partition.start_max = std::max(partition.start_max, partition.checkpoint_start);
  }
  return true;
}

std::string Replicator::obstacle(Instant since, Duration quiet) const {
  const Instant still_since = std::max(since, source_changed_at_ + quiet);
  std::string unsettled;
  for (const auto& [name, topic] : topics_) {
    for (size_t index = 0; index < topic->partitions.size(); ++index) {
      const Partition& partition = topic->partitions[index];
      const auto because = [&, &topic_name = name](const std::string& why) {
        return "partition " + topic_name + "-" + std::to_string(index) + why;
      };
      if (!partition.problem.empty()) return because(": " + partition.problem);
      if (partition.source_stable < partition.source_end) return because(" has an open transaction at the source");
      if (partition.source_end > partition.end)
        return because(" lags by " + std::to_string(partition.source_end - partition.end) + " offsets");
      const bool is_complete = partition.cursor && partition.cursor->is_checked() &&
                               partition.source_end == partition.end && partition.log_start >= partition.source_start;
      if (!is_complete) unsettled = unsettled.empty() ? because(" is still being compared with the source") : unsettled;
      if (unsettled.empty() && partition.read_at < still_since) unsettled = "producers are still writing to the source";
    }
  }
  return unsettled;
}

std::string Replicator::final_problem() const {
  for (const auto& [name, topic] : topics_) {
    const auto stopped = std::ranges::find(topic->partitions, true, &Partition::is_stopped);
    if (stopped != topic->partitions.end())
      return "partition " + name + "-" + std::to_string(stopped - topic->partitions.begin()) + ": " + stopped->problem;
  }
  return {};
}

}  // namespace ottla::mirror
