#include "core/replication/replica/replica_repair.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/node_event.h"
#include "core/metadata/features.h"
#include "core/replication/replica/durability_policy.h"
#include "core/storage/remote/rules.h"

namespace ottla {
namespace {

constexpr Duration kRepairInterval = Duration::from_ms(250);
constexpr Duration kSalvageRetryDelay = Duration::from_s(30);
constexpr Duration kDonorWaitMax = Duration::from_s(30);  // then another partition has its turn
// A batch below the log start is good only for recognizing a producer's retry.
constexpr Duration kDeletedWaitMax = Duration::from_s(2);
// A replica outside the ISR and the ELR lets those inside report first, because they may have more.
constexpr Duration kWitnessDelay = Duration::from_s(1);
// A follower asks every second. If it cannot, the leader may have committed other records since its last response.
constexpr Duration kVerdictAgeMax = Duration::from_s(2);
constexpr size_t kDiscardsPerTurnMax = 8;
constexpr size_t kDonatedSizeMax = 256 * limits::kMiB;
constexpr size_t kDamageReportsMax = 1000;

bool may_be_elected(const PartitionImage& partition, BrokerId broker) {
  return std::ranges::count(partition.isr(), broker) + std::ranges::count(partition.elr(), broker) > 0;
}

const BlockedTruncation* blocked_truncation_of(const Replica* replica) {
  return replica == nullptr || replica->as_follower() == nullptr ? nullptr
                                                                 : replica->as_follower()->blocked_truncation();
}

// Whether no other replica can be elected at the moment.
bool is_last_replica(const MetadataImage& image, const PartitionImage& partition, BrokerId self) {
  const auto is_down = [&](BrokerId id) { return image.find_broker(id) == nullptr || image.find_broker(id)->fenced; };
  return partition.leader == self && partition.isr().size() == 1 && std::ranges::all_of(partition.elr(), is_down);
}

// A damaged log needs no record below this offset, because the bucket has them. A log that contradicts the bucket keeps
// its start, or rule 6 could not compare the two any more.
Offset uploaded_end(const Replica& replica, const DamagedLog& log) {
  const RemoteLog* remote = replica.remote().get();
  if (remote == nullptr) return log.log_start;
  const LeaderEpoch epoch = log.epochs.at(std::min(log.trusted_end, remote->end()) - 1);
  if (remote::judge_leader_log(*remote, {log.log_start, log.trusted_end, epoch}) ==
      remote::LogVerdict::copy_and_restart)
    return log.log_start;
  return std::max(log.log_start, std::min(remote::local_start_max(remote, log.log_start), log.trusted_end));
}

// Whether the other replicas have had all that the damaged log lacks.
bool fills_all_gaps(const LogSurvey& survey, const std::map<Offset, Bytes>& donated) {
  for (const LogSurvey::Segment& segment : survey.segments) {
    for (const OffsetRange& gap : segment.gaps) {
      Offset end = gap.start;
      while (donated.contains(end)) end = BatchView::first_of(donated.at(end))->next_offset();
      const bool is_compacted_away = survey.log.is_compacted && survey.is_complete_elsewhere({end, gap.end});
      if (gap.end > std::max(end, survey.log.log_start) && !is_compacted_away) return false;
    }
  }
  return true;
}

}  // namespace

std::string_view text(DamageState state) {
  switch (state) {
    case DamageState::damaged: return "damaged";
    case DamageState::copying: return "copying";
    case DamageState::repaired: return "repaired";
    case DamageState::lost: return "lost";
    case DamageState::ahead: return "ahead";
  }
  OTTLA_UNREACHABLE("a state without a text");
}

ReplicaRepair::ReplicaRepair(ReplicaContext& context, ReplicaTable& table, PartitionLogs& logs,
                             const SettingValues& node, Jobs& jobs, LogSink& sink)
    : context_(context), table_(table), logs_(logs), node_(node), jobs_(jobs), sink_(sink) {
  for (size_t at = 0; at < logs.directories().size(); ++at) {
    for (std::string& file : logs_.directories()[at].logs->take_loss_reports()) note_loss(at, std::move(file));
  }
}

void ReplicaRepair::on_log_notice(const Replica& replica) {
  const LogState state = replica.log().state();
  if (replica.log().may_lack_records()) truncated_.try_emplace(replica.number());
  if (state == LogState::ready && !found_.empty()) {
    const auto found = found_.find(replica.partition());
    if (found != found_.end() && std::exchange(found->second.is_mended, false))
      note_repaired(found->first, found->second);
    // The log may have been loading when the replica joined, as after a failed sync.
    if (found != found_.end() && found->second.state == DamageState::copying && replica.is_in_isr()) {
      if (!on_joined_isr(replica)) keep_damaged_folders(replica);
      delete_damaged_folders(replica.topic_id(), replica.partition());
    }
  }
  if (state != LogState::quarantined && state != LogState::offline) return;
  const auto [entry, is_new] = failed_.try_emplace(replica.number(), Failed{.epoch = replica.leader_epoch()});
  if (!is_new) return;
  next_step_ = context_.now;
  if (state != LogState::quarantined) return;
  Found& found = found_[replica.partition()];
  if (found.is_mended || found.is_stuck)
    entry->second.next_try = context_.now + kSalvageRetryDelay;  // that has not helped
  found = {.directory = directory_of(replica.number()), .reason = replica.failure_reason()};
  if (!recopied_.contains(replica.number())) ++damaged_count_;
}

void ReplicaRepair::recopy(Replica& replica) {
  recopied_.insert(replica.number());
  replica.log().quarantine("an operator has asked for a new copy");
}

void ReplicaRepair::on_image_applied(const Replica& replica, const PartitionImage& image, bool was_in_isr) {
  if (image.recovering) keep_damaged_folders(replica);
  if (was_in_isr || !replica.is_in_isr() || !replica.ready()) return;
  if (!on_joined_isr(replica)) keep_damaged_folders(replica);
  delete_damaged_folders(replica.topic_id(), replica.partition());
}

void ReplicaRepair::on_removed(const TopicId& topic, const TopicPartition& partition) {
  delete_damaged_folders(topic, partition);
  found_.erase(partition);
}

// After an unclean election the folder may have records that the leader lacks. Under another name it is an ordinary
// stray.
void ReplicaRepair::keep_damaged_folders(const Replica& replica) {
  for (const OpenDirectory& directory : logs_.directories()) {
    const auto kept =
        directory.logs->folders().keep_damaged(replica.partition(), replica.topic_id(), replica.leader_epoch());
    if (!kept.has_value()) continue;
    sink_.warn("keeping a damaged replica, because the new leader may lack its records",
               {{"partition", replica.partition().text()}, {"folder", *kept}});
  }
}

void ReplicaRepair::delete_damaged_folders(const TopicId& topic, const TopicPartition& partition) {
  for (const OpenDirectory& directory : logs_.directories()) {
    if (!directory.logs->stopping()) directory.logs->folders().delete_damaged(partition, topic);
  }
}

bool ReplicaRepair::on_joined_isr(const Replica& replica) {
  const auto at = found_.find(replica.partition());
  if (at == found_.end() || at->second.state != DamageState::copying) return true;
  Found& found = at->second;
  note_repaired(at->first, found);
  const bool is_overwritten = found.committed_epoch != kNoLeaderEpoch &&
                              replica.log().epochs().at(found.committed_last) > found.committed_epoch;
  return found.committed_last < replica.log_end() && !is_overwritten;
}

void ReplicaRepair::on_report_result(LogNumber log) {
  if (const auto failed = failed_.find(log); failed != failed_.end()) failed->second.is_reporting = false;
  if (const auto diverged = diverged_.find(log); diverged != diverged_.end()) diverged->second.is_reporting = false;
}

void ReplicaRepair::note_repaired(const TopicPartition& partition, Found& found) {
  found.state = DamageState::repaired;
  ++repaired_count_;
  report_event(sink_, NodeEvent::replica_repaired, {{"partition", partition.text()}});
}

void ReplicaRepair::tick(const MetadataImage& image) {
  if (context_.now < next_deadline()) return;
  next_step_ = context_.now + kRepairInterval;
  for (auto at = truncated_.begin(); at != truncated_.end();) {
    Replica* replica = table_.find(at->first);
    if (replica != nullptr) handle_lost_tail(*replica, at->second, image);
    at = replica != nullptr && replica->log().may_lack_records() ? std::next(at) : truncated_.erase(at);
  }
  for (const LogNumber number : std::exchange(context_.diverged, {}))
    diverged_.try_emplace(number, Diverged{kNoLeaderEpoch});
  for (auto at = diverged_.begin(); at != diverged_.end();) {
    Replica* replica = table_.find(at->first);
    const BlockedTruncation* blocked = blocked_truncation_of(replica);
    const bool is_blocked = blocked != nullptr && blocked->verdict != TruncationVerdict::truncate;
    if (is_blocked && replica->ready()) handle_divergence(*replica, at->second, image);
    const bool contradicts_bucket = replica != nullptr && replica->bucket_verdict() != remote::LogVerdict::keep;
    if (contradicts_bucket) follow_bucket(*replica, at->second);
    at = is_blocked || contradicts_bucket ? std::next(at) : diverged_.erase(at);
  }
  size_t discard_count = 0;
  for (auto at = failed_.begin(); at != failed_.end() && discard_count < kDiscardsPerTurnMax;) {
    if (Replica* replica = table_.find(at->first)) {
      discard_count += handle_failure(*replica, at->second, image) ? 1 : 0;
      ++at;
      continue;
    }
    const bool is_salvaged = salvage_.has_value() && salvage_->log == at->first;
    if (is_salvaged && !salvage_->job.has_value()) salvage_.reset();
    at = is_salvaged && salvage_.has_value() ? std::next(at) : failed_.erase(at);
  }
  if (discard_count > 0) next_step_ = context_.now;
}

bool ReplicaRepair::accepts_loss(const MetadataImage& image, const TopicImage& topic) const {
  return DurabilityPolicies(image, node_).of(image.configs(ConfigResource::Type::topic, topic.name)).unclean_election;
}

void ReplicaRepair::handle_lost_tail(Replica& replica, Truncated& truncated, const MetadataImage& image) {
  const TopicImage* topic = image.find_topic(replica.topic_id());
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(replica.partition().partition);
  if (partition == nullptr || !replica.awaits_successor()) {
    truncated = {};
    return;
  }
  truncated.waits_since = std::min(truncated.waits_since, context_.now);
  const bool is_late = context_.now - truncated.waits_since >= kDonorWaitMax;
  replica.mark_changed();
  if (is_late && !std::exchange(truncated.is_late, true)) ++damaged_count_;
  // An unclean election has waited for the other replicas already.
  using Awaited = PartitionLeader::Awaited;
  Awaited awaited = is_late || partition->recovering ? Awaited::electable : Awaited::all;
  if (is_late && is_last_replica(image, *partition, context_.self) && accepts_loss(image, *topic))
    awaited = Awaited::none;
  if (replica.as_leader()->seek_successor(replica.log(), awaited)) return;
  if (is_late) {
    sink_.warn("leading with a log that was truncated during recovery. Records from log_end on may be missing",
               {{"partition", replica.partition().text()}, {"log_end", replica.log_end().value()}});
  }
  replica.log().durability.set_complete();
  replica.on_log_notice(std::nullopt);
}

bool ReplicaRepair::handle_failure(Replica& replica, Failed& failed, const MetadataImage& image) {
  const TopicImage* topic = image.find_topic(replica.topic_id());
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(replica.partition().partition);
  if (partition == nullptr || !partition->has_replica(context_.self)) return false;
  if (image.feature(kOttlaVersion) < ottla_version::kRepair) return false;
  const bool is_damaged = replica.log().state() == LogState::quarantined;
  const bool is_salvaged = salvage_.has_value() && salvage_->log == replica.number();
  if (is_salvaged && salvage_->job.has_value()) return false;

  if (is_damaged && is_last_replica(image, *partition, context_.self)) {
    const bool may_lose = accepts_loss(image, *topic);
    const bool has_others = partition->replicas().size() > 1 ||
                            (replica.remote() != nullptr && replica.remote()->upload_offset() > Offset(0));
    if (is_salvaged || (!salvage_.has_value() && (has_others || may_lose) && context_.now >= failed.next_try))
      continue_salvage(replica, *partition, may_lose);
    return false;
  }
  if (is_salvaged) salvage_.reset();
  const bool has_other_leader = partition->leader != context_.self && partition->leader != kNoBroker;
  if (is_damaged && may_discard_log(failed.epoch, partition->leader_epoch, has_other_leader,
                                    may_be_elected(*partition, context_.self))) {
    if (logs_.directory(replica.number()).has_jobs(replica.log())) return false;
    discard(replica);
    return true;
  }
  // An offline log may stay in the ELR. A restart brings it back.
  const bool must_report = is_damaged || std::ranges::count(partition->isr(), context_.self) > 0;
  if (!has_other_leader || !must_report || failed.is_reporting || context_.now < failed.next_try) return false;
  failed.next_try = context_.now + kRepairInterval;
  failed.is_reporting = true;
  context_.alter_isr_requests.push_back({.topic = topic->id,
                                         .index = replica.partition().partition,
                                         .leader_epoch = partition->leader_epoch,
                                         .members = {},
                                         .failure = is_damaged ? ReplicaFailure::damaged : ReplicaFailure::offline});
  return false;
}

void ReplicaRepair::discard(Replica& replica) {
  const TopicPartition partition = replica.partition();  // NOLINT(performance-unnecessary-copy-initialization)
  const TopicId topic = replica.topic_id();
  LogDirectory& logs = logs_.directory(replica.number());
  const Offset committed_last = std::max(replica.high_watermark(), replica.log().last_high_watermark()) - 1;
  found_[partition].committed_last = committed_last;
  found_[partition].committed_epoch = replica.log().epochs().at(committed_last);
  const bool keeps_folder = recopied_.contains(replica.number());
  destroy(replica);
  // Somebody may have deleted the folder.
  if (!logs.disk.status(partition.text()).ok()) (void)logs.disk.make_directory(partition.text());
  if (const auto done = logs.set_aside_damaged(partition, topic); !done.ok()) {
    // The damage is found again before it is served. The repair then starts over, after a delay.
    ++logs.io_error_count;
    found_[partition].is_stuck = true;
    logs.reopen(partition, false);
    return sink_.error("cannot set a damaged replica aside",
                       {{"partition", partition.text()}, {"error", text(done.error().code())}});
  }
  found_[partition].state = DamageState::copying;
  const std::optional<std::string> folder =
      keeps_folder ? logs.folders().keep_rejected(partition, topic) : logs.folders().find_damaged(partition, topic);
  report_event(sink_, NodeEvent::damaged_replica_set_aside,
               {{"partition", partition.text()}, {"folder", folder.value_or("")}});
}

void ReplicaRepair::destroy(const Replica& replica) {
  recopied_.erase(replica.number());
  destroyed_.push_back({replica.topic_id(), replica.partition().partition});
  logs_.budget().spend(PartitionLogs::kLogFilesWork);
  table_.destroy(replica.number());
}

// --- A leader that lacks records of its follower

void ReplicaRepair::handle_divergence(Replica& replica, Diverged& diverged, const MetadataImage& image) {
  const TopicImage* topic = image.find_topic(replica.topic_id());
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->find(replica.partition().partition);
  if (partition == nullptr || partition->leader_epoch != replica.leader_epoch()) return;
  if (diverged.epoch != replica.leader_epoch()) diverged = {.epoch = replica.leader_epoch(), .since = context_.now};
  const bool can_report = image.feature(kOttlaVersion) >= ottla_version::kGrayFailures;
  const BlockedTruncation& blocked = *blocked_truncation_of(&replica);
  if (blocked.verdict == TruncationVerdict::refuse && can_report)
    return refuse_truncation(replica, diverged, *partition);
  copy_tail(replica, diverged, blocked.offset);
}

// Without the index it is not known where the two histories part, so the whole log is copied unless a take-over
// has found that out.
void ReplicaRepair::follow_bucket(Replica& replica, Diverged& diverged) {
  if (diverged.epoch != replica.leader_epoch()) diverged = {.epoch = replica.leader_epoch(), .since = context_.now};
  if (replica.bucket_verdict() == remote::LogVerdict::restart) return restart_at_upload_offset(replica);
  const RemoteRange& foreign = replica.remote()->foreign;
  copy_tail(replica, diverged,
            std::max(replica.local_start(), replica.local_start() < foreign.end ? foreign.start : Offset(0)));
}

void ReplicaRepair::restart_at_upload_offset(Replica& replica) {
  // This fails only during a shutdown.
  (void)replica.log().loader.restart_at(replica.remote()->upload_offset()).ok();
}

void ReplicaRepair::copy_tail(Replica& replica, Diverged& diverged, Offset start) {
  LogDirectory& logs = logs_.directory(replica.number());
  if (copying_.has_value() || context_.now < diverged.next_try || logs.stopping() || start >= replica.log_end()) return;
  diverged.next_try = context_.now + kSalvageRetryDelay;
  auto job = std::make_unique<TailCopy>(logs.disk, replica.log(), start,
                                        truncated_directory_name(replica.partition(), context_.wall));
  copying_ = Copying{logs.start(replica.number(), std::move(job)), replica.number(), diverged.epoch, start};
}

void ReplicaRepair::refuse_truncation(const Replica& replica, Diverged& diverged, const PartitionImage& partition) {
  const BlockedTruncation& blocked = *blocked_truncation_of(&replica);
  if (!std::exchange(diverged.has_refused, true)) {
    ++refused_count_;
    report_event(sink_, NodeEvent::truncation_refused,
                 {{"partition", replica.partition().text()},
                  {"leader", replica.leader().value()},
                  {"offset", blocked.offset.value()},
                  {"high_watermark", replica.high_watermark().value()}});
  }
  if (!may_be_elected(partition, context_.self) && context_.now - diverged.since < kWitnessDelay) return;
  if (context_.now - blocked.judged_at > kVerdictAgeMax || std::exchange(diverged.is_reporting, true)) return;
  context_.alter_isr_requests.push_back({.topic = replica.topic_id(),
                                         .index = replica.partition().partition,
                                         .leader_epoch = partition.leader_epoch,
                                         .members = {},
                                         .failure = ReplicaFailure::ahead});
}

void ReplicaRepair::on_tail_copied(const TailCopy& job) {
  const Copying done = *std::exchange(copying_, std::nullopt);
  LogDirectory& logs = logs_.directory(done.log);
  logs.job_ended(done.job);
  logs.folders().add(job.folder());
  next_step_ = context_.now;
  if (job.error().has_value()) {
    if (!logs.stopping()) logs.folders().delete_stray(job.folder());
    return sink_.error("cannot keep the records that the leader lacks, so the replica does not follow it yet",
                       {{"error", describe(*job.error(), job.folder())}});
  }
  note_loss(directory_of(done.log), job.report_file());
  diverged_.erase(done.log);
  Replica* replica = table_.find(done.log);
  if (replica == nullptr || replica->leader_epoch() != done.epoch) return;
  if (replica->as_follower() != nullptr) replica->as_follower()->allow_truncation(done.start);
  if (replica->bucket_verdict() != remote::LogVerdict::keep) restart_at_upload_offset(*replica);
}

// --- The last replica

void ReplicaRepair::continue_salvage(Replica& replica, const PartitionImage& partition, bool may_lose) {
  Log& log = replica.log();
  LogDirectory& logs = logs_.directory(log.number());
  if (logs.has_jobs(log)) return;
  if (!salvage_.has_value()) {
    DamagedLog damaged{log.directory(),
                       replica.topic_id(),
                       log.log_start(),
                       log.log_end(),
                       log.epochs().empty() ? log.manifest().epochs : log.epochs(),
                       log.settings().compacts,
                       log.manifest().status.change_count,
                       log.manifest().segments};
    damaged.log_start = uploaded_end(replica, damaged);
    salvage_ = Salvage{.log = log.number()};
    salvage_->job = logs.start(log.number(), std::make_unique<SurveyJob>(logs.disk, logs.marks, std::move(damaged)));
    for (const BrokerId id : partition.replicas()) {
      if (id != context_.self) salvage_->unanswered[id];
    }
    return;
  }
  Salvage& salvage = *salvage_;
  if (salvage.is_mended) {
    const TopicPartition name = log.partition();  // NOLINT(performance-unnecessary-copy-initialization)
    salvage_.reset();
    found_[name].is_mended = true;
    if (replica.as_leader() != nullptr) replica.as_leader()->end_streams(outbox_);
    destroy(replica);
    return logs.reopen(name, true);
  }
  // The survey may have learned more of the log from its files, and a round may have been committed meanwhile.
  salvage.survey->log.log_start = uploaded_end(replica, salvage.survey->log);
  const Offset wanted_from = context_.now - salvage.began < kDeletedWaitMax ? Offset(0) : salvage.survey->log.log_start;
  std::erase_if(salvage.unanswered, [&](const auto& entry) {
    const auto& [id, ranges] = entry;
    return ranges.empty() || ranges.back().end <= wanted_from || !partition.has_replica(id);
  });
  const bool is_late = context_.now - salvage.began >= kDonorWaitMax;
  if (salvage.unanswered.empty() || (is_late && may_lose)) {
    // The only replica of a partition gives up no records unless an operator allows it. A reassignment changes nothing
    // about that, although the new replicas may have them.
    const bool is_only_replica = partition.replicas().size() - partition.adding().size() == 1;
    if (is_only_replica && !may_lose && !fills_all_gaps(*salvage.survey, salvage.donated))
      return give_up_salvage(partition.adding().empty() ? "the bucket lacks the damaged records"
                                                        : "the replicas that are being added lack the damaged records");
    salvage.job = logs.start(log.number(), std::make_unique<MendJob>(logs.disk, logs.marks, std::move(*salvage.survey),
                                                                     std::move(salvage.donated), context_.wall));
    salvage.survey.reset();
  } else if (is_late) {
    give_up_salvage("node " + std::to_string(salvage.unanswered.begin()->first.value()) +
                    " does not answer, and may have the damaged records");
  } else if (context_.now >= salvage.next_request) {
    salvage.next_request = context_.now + kRepairInterval;
    for (const auto& [id, ranges] : salvage.unanswered) {
      const RepairMessage request{replica.topic_id(), log.partition().partition, ranges.back().start,
                                  ranges.back().end};
      outbox_.push_back({.to = id, .message = request});
    }
  }
}

void ReplicaRepair::give_up_salvage(std::string_view why) {
  failed_.at(salvage_->log).next_try = context_.now + kSalvageRetryDelay;
  if (const Replica* replica = table_.find(salvage_->log)) {
    sink_.error("cannot repair the last replica of a partition yet",
                {{"partition", replica->partition().text()}, {"why", why}});
    found_[replica->partition()].reason = replica->failure_reason() + "; " + std::string(why);
  }
  salvage_.reset();
}

void ReplicaRepair::receive(BrokerId from, const RepairMessage& message, const MetadataImage& image) {
  if (message.is_response) return on_response(from, message);
  const TopicImage* topic = image.find_topic(message.topic);
  if (topic == nullptr || extraction_.has_value() || message.start < Offset(0) || message.start >= message.end) return;
  const TopicPartition partition{topic->name, message.index};
  RepairMessage response{message.topic, message.index, message.start, message.end, true};
  for (const auto& [logs, id] : logs_.directories()) {
    std::vector<std::string> folders;
    const Log* log = logs->find(partition);
    if (log != nullptr && log->topic_id() == topic->id) folders.push_back(log->directory());
    for (std::string& aside : logs->folders().list_damaged(partition, topic->id)) {
      if (logs->disk.status(aside).ok()) folders.push_back(std::move(aside));
    }
    if (folders.empty() || logs->has_failed()) continue;
    auto job = std::make_unique<ExtractJob>(logs->disk, logs->marks, std::move(folders),
                                            OffsetRange{message.start, message.end});
    extraction_ = Extraction{jobs_.start(std::move(job)), from, std::move(response)};
    return;
  }
  outbox_.push_back({.to = from, .message = std::move(response)});
}

void ReplicaRepair::on_response(BrokerId from, const RepairMessage& response) {
  if (!salvage_.has_value() || !salvage_->survey.has_value()) return;
  Salvage& salvage = *salvage_;
  const Replica* replica = table_.find(salvage.log);
  const auto ranges = salvage.unanswered.find(from);
  if (replica == nullptr || replica->topic_id() != response.topic || replica->partition().partition != response.index)
    return;
  if (ranges == salvage.unanswered.end() || ranges->second.empty()) return;
  OffsetRange& asked = ranges->second.back();
  if (response.start != asked.start || response.end <= asked.start) return;
  bool is_complete = response.is_complete;
  for (BytesView rest = response.batches; !rest.empty();) {
    const auto batch = BatchView::first_of(rest);
    if (!batch.ok()) return;
    rest = rest.from(batch->size());
    salvage.survey->align_start(*batch);
    const bool is_lacking = salvage.survey->lacks(*batch);
    is_complete &= is_lacking;  // or that replica has diverged
    if (!is_lacking || salvage.donated.contains(batch->base_offset())) continue;
    salvage.donated.emplace(batch->base_offset(), Bytes::copy_of(batch->bytes()));
    salvage.donated_size += batch->size();
  }
  if (salvage.donated_size > kDonatedSizeMax)
    return give_up_salvage("too much of it is missing; elect another replica uncleanly");
  if (is_complete) salvage.survey->complete.push_back({response.start, response.end});
  asked.start = response.end;
  if (asked.start >= asked.end) ranges->second.pop_back();
  salvage.began = salvage.next_request = next_step_ = context_.now;
}

bool ReplicaRepair::completed(JobId id, Job& result) {
  if (extraction_.has_value() && extraction_->job == id) {
    Extraction done = *std::exchange(extraction_, std::nullopt);
    const auto& job = finished<ExtractJob>(result);
    if (!job.error().empty()) {
      sink_.warn("cannot read batches for a damaged replica", {{"error", job.error()}});
      return true;  // the request is repeated
    }
    done.response.end = job.end();
    done.response.batches = job.batches();
    done.response.is_complete = job.is_complete();
    outbox_.push_back({.to = done.asker, .message = std::move(done.response)});
    return true;
  }
  if (copying_.has_value() && copying_->job == id) {
    on_tail_copied(finished<TailCopy>(result));
    return true;
  }
  if (!salvage_.has_value() || salvage_->job != id) return false;
  Salvage& salvage = *salvage_;
  const size_t directory = directory_of(salvage.log);
  logs_.directories()[directory].logs->job_ended(id);
  salvage.job.reset();
  salvage.began = next_step_ = context_.now;
  if (result.name() == MendJob::kName) {
    salvage.is_mended = true;
    for (const MendJob::Loss& loss : finished<MendJob>(result).losses()) note_loss(directory, loss.file);
  } else {
    salvage.survey = std::move(finished<SurveyJob>(result).survey());
    std::vector<OffsetRange> gaps;
    for (const LogSurvey::Segment& segment : salvage.survey->segments) {
      for (const OffsetRange& gap : segment.gaps) {
        if (gap.end > gap.start) gaps.push_back(gap);
      }
    }
    for (auto& [broker, ranges] : salvage.unanswered) ranges = gaps;
  }
  if (const std::string& error = static_cast<SalvageJob&>(result).error(); !error.empty()) give_up_salvage(error);
  return true;
}

void ReplicaRepair::drain_messages(std::vector<ReplicationEnvelope>& out) {
  for (ReplicationEnvelope& envelope : outbox_) out.push_back(std::move(envelope));
  outbox_.clear();
}

// --- Reports

void ReplicaRepair::note_loss(size_t directory, std::string file) {
  if (losses_.size() >= kDamageReportsMax || std::ranges::count(losses_, file, &Loss::file) > 0) return;
  Disk& disk = logs_.directories()[directory].logs->disk;
  std::array<uint8_t, 512> head{};
  const auto opened = disk.open(file, Access::read);
  const IoResult<size_t> size = opened.ok() ? (*opened)->read(0, head) : IoResult<size_t>(size_t{0});
  std::string line(BytesView(head).first(size.ok() ? *size : 0).text());
  line.resize(std::min(line.find('\n'), line.size()));
  const size_t first = line.find(' ');
  const size_t last = line.rfind(' ');
  const std::string offsets =
      first == last ? "some offsets" : "offsets" + line.substr(first, last - first) + " to" + line.substr(last);
  const bool is_truncation = file.starts_with(kTruncationReportPrefix);
  const bool is_unverified = file.starts_with(kUnverifiedReportPrefix);
  const std::string what =
      is_truncation ? "the leader lacks " + offsets + ", which a folder keeps for seven days"
      : is_unverified
          ? offsets +
                " could not be restored exactly: deleted keys or aborted records may be back, or offsets may differ"
          : "no replica had " + offsets + " intact";
  DamageReport report{line.substr(0, first), DamageState::lost,
                      what + "; the report is " + std::string(disk.name()) + "/" + file};
  const auto offset_after = [&](size_t blank) {
    int64_t offset = -1;
    if (first != last) std::from_chars(line.data() + blank + 1, line.data() + line.size(), offset);
    return offset;
  };
  if (is_unverified) {
    sink_.warn("could not restore a compacted partition exactly",
               {{"partition", report.partition}, {"why", report.reason}});
  } else {
    report_event(sink_, is_truncation ? NodeEvent::records_given_up : NodeEvent::records_lost,
                 {{"partition", report.partition},
                  {"why", report.reason},
                  {"first_offset", offset_after(first)},
                  {"last_offset", offset_after(last)}});
  }
  losses_.push_back({directory, std::move(file), std::move(report)});
}

bool ReplicaRepair::has_loss_report(const TopicPartition& partition) const {
  return std::ranges::any_of(losses_, [name = partition.text()](const Loss& loss) {
    return loss.report.partition == name && !loss.file.starts_with(kTruncationReportPrefix);
  });
}

std::vector<DamageReport> ReplicaRepair::reports(size_t directory) {
  std::erase_if(losses_, [&](const Loss& loss) {
    if (loss.directory != directory) return false;
    const auto status = logs_.directories()[directory].logs->disk.status(loss.file);
    return !status.ok() && status.error() == IoError::not_found;
  });
  std::vector<DamageReport> all;
  for (const Loss& loss : losses_) {
    if (loss.directory == directory) all.push_back(loss.report);
  }
  for (const auto& [number, truncated] : truncated_) {
    const Replica* replica = directory_of(number) == directory ? table_.find(number) : nullptr;
    if (replica == nullptr || !replica->awaits_successor() || all.size() >= kDamageReportsMax) continue;
    all.push_back({replica->partition().text(), DamageState::damaged,
                   "recovery truncated it at offset " + std::to_string(replica->log().log_end().value()) +
                       ", and it serves nothing while another replica may have more"});
  }
  for (const auto& [number, diverged] : diverged_) {
    const Replica* replica = directory_of(number) == directory ? table_.find(number) : nullptr;
    const BlockedTruncation* blocked = blocked_truncation_of(replica);
    if (replica == nullptr || blocked == nullptr || all.size() >= kDamageReportsMax) continue;
    all.push_back({replica->partition().text(), DamageState::ahead,
                   "node " + std::to_string(replica->leader().value()) + " leads without the records from offset " +
                       std::to_string(blocked->offset.value()) + " on"});
  }
  for (const bool is_repaired : {false, true}) {
    for (const auto& [partition, found] : found_) {
      if (found.directory == directory && (found.state == DamageState::repaired) == is_repaired &&
          all.size() < kDamageReportsMax)
        all.push_back({partition.text(), found.state, found.reason});
    }
  }
  return all;
}

}  // namespace ottla
