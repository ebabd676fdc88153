#include "core/broker/health/replica_comparisons.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "core/broker/health/digest_server.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/node_event.h"
#include "core/metadata/features.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {
namespace {

constexpr std::string_view kDifferencesFile = "ottla.differences";
constexpr size_t kDifferencesFileSizeMax = 16 * limits::kMiB;
constexpr Duration kComparisonRetryDelay = Duration::from_ms(500);
constexpr Duration kFindingsReviewInterval = Duration::from_s(1);
// After a start, the node's replicas need some time to rejoin their ISRs.
constexpr Duration kRoundResumeDelay = Duration::from_s(60);
constexpr std::string_view kUnfinishedRoundLine = "unfinished";
constexpr std::string_view kNotComparedSuffix = " unknown";
constexpr int kComparisonAttemptsMax = 3;
constexpr size_t kComparisonsPerTurnMax = 256;

std::string node_text(BrokerId node) { return "node " + std::to_string(node.value()); }

// Returns "node 1", "nodes 1 and 2" or "nodes 1, 2 and 3".
std::string nodes_text(const std::vector<BrokerId>& nodes) {
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (size_t at = 0; at < nodes.size(); ++at)
    text += (at == 0 ? "" : at + 1 == nodes.size() ? " and " : ", ") + std::to_string(nodes[at].value());
  return text;
}

}  // namespace

bool ReplicaComparisons::is_enabled() const {
  return broker_.image->feature(kOttlaVersion) >= ottla_version::kSelfChecks;
}

bool ReplicaComparisons::request(const TopicImage& topic, PartitionIndex index) {
  const auto replicas = topic.find(index)->replicas();
  const auto first = std::ranges::find_if(replicas, [this](BrokerId id) {
    const BrokerImage* broker = broker_.image->find_broker(id);
    return broker != nullptr && !broker->fenced;
  });
  const bool is_own = replicas.size() > 1 && first != replicas.end() && *first == broker_.self;
  if (is_own || findings_.contains({topic.id, index})) queue_.insert({topic.id, index});
  return is_own;
}

void ReplicaComparisons::request_all() {
  broker_.image->for_each_topic([this](const TopicImage& topic) {
    for (int32_t index = 0; index < std::ssize(topic.partitions); ++index) request(topic, PartitionIndex(index));
    return true;
  });
}

void ReplicaComparisons::remember(const TopicIdPartition& partition, const DigestRequest::Difference& difference) {
  const TopicImage* topic = broker_.image->find_topic(partition.topic);
  if (topic == nullptr) return;
  findings_[partition] = {
      {topic->name, partition.index}, true, difference.reason, difference.outlier, difference.partition_epoch};
  has_unsaved_findings_ = true;
}

void ReplicaComparisons::review_findings() {
  if (!std::exchange(has_loaded_, true)) load_findings();
  for (auto at = findings_.begin(); at != findings_.end();) {
    const auto& [key, finding] = *at;
    const PartitionImage* partition = broker_.image->find_partition(key.topic, key.index);
    if (partition == nullptr) {
      has_unsaved_findings_ = true;
      at = findings_.erase(at);
      continue;
    }
    const bool is_running = run_.has_value() && run_->partition == key;
    if (is_enabled() && !is_running && partition->partition_epoch != finding.partition_epoch &&
        partition->isr().size() == partition->replicas().size())
      queue_.insert(key);
    ++at;
  }
  if (broker_.now >= round_resumes_at_) begin_round();
  if (is_in_round_ && left_count() == 0 && round_resumes_at_ == Instant::never()) {
    is_in_round_ = false;
    has_unsaved_findings_ = true;
  }
  if (has_unsaved_findings_) save_findings();
}

void ReplicaComparisons::begin_round() {
  round_resumes_at_ = Instant::never();
  request_all();
  if (left_count() > 0 && !std::exchange(is_in_round_, true)) save_findings();
}

Instant ReplicaComparisons::next_deadline() const {
  const Instant review = has_loaded_ && findings_.empty() && !is_in_round_ ? Instant::never() : next_review_;
  if (run_.has_value() ? run_->step != Step::none : queue_.empty() && !has_scrub_ended()) return review;
  return std::min(review, std::max(next_attempt_, broker_.now));
}

// Only the first directory's scrubber is consulted, because all scrubbers have the same interval, and that directory is
// never offline.
bool ReplicaComparisons::has_scrub_ended() const { return replicas_.scrubber(0).pass_count() != scrub_pass_count_; }

void ReplicaComparisons::tick() {
  if (broker_.now >= next_review_) {
    next_review_ = broker_.now + kFindingsReviewInterval;
    review_findings();
  }
  if (left_count() == 0 && has_scrub_ended()) {
    scrub_pass_count_ = replicas_.scrubber(0).pass_count();
    begin_round();
  }
  for (size_t count = 0; count < kComparisonsPerTurnMax && left_count() > 0 && next_deadline() <= broker_.now;
       ++count) {
    if (!run_.has_value()) run_ = Run{.partition = queue_.extract(queue_.begin()).value()};
    begin_attempt();
  }
}

// --- A run

void ReplicaComparisons::begin_attempt() {
  Run& run = *run_;
  const PartitionImage* partition = broker_.image->find_partition(run.partition.topic, run.partition.index);
  if (partition == nullptr || partition->replicas().size() == 1) return end_run(std::nullopt);
  if (!is_enabled()) return give_up("the upgrade is not finalized; `ottla upgrade finalize` does that");
  run.partition_epoch = partition->partition_epoch;
  run.leader = partition->leader;
  run.responses.clear();
  for (const BrokerId id : partition->isr()) run.responses[id];
  run.absent_replica = kNoBroker;
  for (const BrokerId id : partition->replicas()) {
    if (!run.responses.contains(id)) run.absent_replica = id;
  }
  if (!run.responses.contains(run.leader)) return give_up("it has no leader");
  if (run.responses.size() == 1) return give_up("only " + node_text(run.leader) + " is in sync");
  run.request = {++last_comparison_, run.partition.topic, run.partition.index, partition->leader_epoch};
  ask_all(Step::holding);
}

void ReplicaComparisons::ask_all(Step step) {
  run_->step = step;
  run_->awaited_count = 0;
  for (const auto& [node, response] : run_->responses) {
    if (step != Step::choosing || node == run_->leader) ask(node);
  }
}

void ReplicaComparisons::ask(BrokerId node) {
  ++run_->awaited_count;
  peers_.send<DigestResponse>(node, {.timeout = DigestServer::kResponseDelayMax * 3, .what = run_->request},
                              [this, node, number = last_comparison_](PeerRequests::Outcome<DigestResponse> outcome) {
                                if (run_.has_value() && run_->step != Step::none && number == last_comparison_)
                                  on_response(node, std::move(outcome));
                              });
}

void ReplicaComparisons::on_response(BrokerId node, PeerRequests::Outcome<DigestResponse> outcome) {
  using Status = DigestResponse::Status;
  Run& run = *run_;
  --run.awaited_count;
  if (!outcome.ok() || outcome->status == Status::refused) {
    if (++run.failure_count < kComparisonAttemptsMax) return retry(kComparisonRetryDelay);
    return give_up(node_text(node) + " " + (outcome.ok() ? outcome->reason : "does not respond"));
  }
  if (outcome->status == Status::pending && run.step == Step::digesting) return ask(node);
  run.responses[node] = std::move(*outcome);
  if (run.awaited_count > 0) return;
  // While one replica is still finishing a compaction pass, all are polled, because the others would resume their
  // compaction if the requests stopped.
  if (std::ranges::any_of(run.responses, [](const auto& each) { return each.second.status == Status::pending; }))
    return ask_all(Step::holding);
  if (run.step == Step::holding) return ask_all(Step::choosing);
  run.step == Step::choosing ? choose_range() : judge();
}

void ReplicaComparisons::choose_range() {
  Run& run = *run_;
  const DigestResponse& leader = run.responses.at(run.leader);
  DigestRange range{.end = leader.last_stable_offset, .by_key = run.falls_back_to_keys};
  for (const auto& [node, response] : run.responses) {
    range.start = std::max(range.start, response.log_start);
    range.by_key |= response.compacts;
  }
  if (run.suspected.has_value() && run.suspected->by_key != range.by_key) run.suspected.reset();
  if (run.suspected.has_value() && !range.by_key) {
    range.start = std::max(range.start, run.suspected->start);
    range.end = std::min(range.end, run.suspected->end);
  }
  range.end = std::max(range.end, range.start);
  run.request.range = range;
  run.request.committed_end = leader.high_watermark;
  ask_all(Step::digesting);
}

void ReplicaComparisons::judge() {
  Run& run = *run_;
  const DigestRange range = *run.request.range;
  const LogDigest& leader = run.responses.at(run.leader).digest;
  uint64_t differing = 0;
  uint64_t other_layouts = 0;
  uint64_t compacted = 0;
  BrokerId with_losses = kNoBroker;
  for (const auto& [node, response] : run.responses) {
    for (size_t slice = 0; slice < DigestRange::kSliceCount; ++slice) {
      const uint64_t bits = response.digest.sums[slice] ^ leader.sums[slice];
      differing |= uint64_t{bits != 0} << slice;
      other_layouts |= uint64_t{(bits & LogDigest::kLayoutBits) != 0} << slice;
    }
    compacted |= response.digest.compacted_slices;
    if (response.has_lost_records) with_losses = node;
  }
  // An offset gap that all replicas share, as in a mirror topic, cannot explain a difference between them.
  compacted &= other_layouts;
  if (differing == 0 && run.suspected.has_value()) {
    // The second run found nothing, but retention may have deleted the suspected difference, and there may be others
    // after it. So the whole range is compared again.
    run.suspected.reset();
    if (++run.failure_count < kComparisonAttemptsMax) return retry(Duration());
    return give_up("a second run has not confirmed what the first one found");
  }
  if (differing == 0) {
    if (run.absent_replica != kNoBroker) return give_up(node_text(run.absent_replica) + " is not in sync");
    if (run.falls_back_to_keys) {
      // An earlier finding is kept even though the keys agree now, because newer records may merely have hidden the
      // difference.
      if (const auto earlier = findings_.find(run.partition); earlier != findings_.end() && earlier->second.differs) {
        earlier->second.reason = "they agree about each key now, but their batches still differ";
        earlier->second.outlier = kNoBroker;
      }
      return give_up(
          "they agree about each key, but their batches differ where offsets have no records, as after an earlier "
          "compaction");
    }
    ++counts_.equal;
    return end_run(std::nullopt);
  }
  if (with_losses != kNoBroker && (range.by_key || (differing & ~compacted) == 0))
    return give_up(node_text(with_losses) + " reports lost records");
  if ((differing & ~compacted) == 0) {
    run.falls_back_to_keys = true;
    return retry(Duration());
  }
  const auto slice = static_cast<size_t>(std::countr_zero(differing & ~compacted));
  if (run.suspected.has_value()) return report_difference(range, slice);
  run.suspected = range.by_key ? range : range.slice(slice);
  retry(Duration());
}

void ReplicaComparisons::report_difference(const DigestRange& range, size_t slice) {
  std::map<uint64_t, std::vector<BrokerId>> by_sum;
  for (const auto& [node, response] : run_->responses) by_sum[response.digest.sums[slice]].push_back(node);
  const std::vector<BrokerId>& most =
      std::ranges::max_element(by_sum, {}, [](const auto& each) { return each.second.size(); })->second;
  const bool has_majority = 2 * most.size() > run_->responses.size();
  std::vector<BrokerId> others;
  for (const auto& [node, response] : run_->responses) {
    if (!has_majority || std::ranges::count(most, node) == 0) others.push_back(node);
  }
  const DigestRange offsets = range.slice(slice);
  const std::string first = std::to_string(offsets.start.value());
  const std::string what = range.by_key ? "the newest record of a key"
                           : offsets.end - offsets.start == 1
                               ? "the batch at offset " + first
                               : "a batch at offsets " + first + " to " + std::to_string(offsets.end.value() - 1);
  Finding finding{.partition = {}, .differs = true, .reason = {}};
  finding.reason = nodes_text(others) + (others.size() == 1 ? " disagrees" : " disagree") +
                   (has_majority ? " with " + nodes_text(most) : "") + " about " + what;
  if (others.size() == 1) finding.outlier = others.front();
  ++counts_.different;
  DigestRequest notice = run_->request;
  notice.difference = {finding.reason, finding.outlier, run_->partition_epoch};
  for (const auto& [node, response] : run_->responses) {
    if (node == broker_.self) continue;
    peers_.send<DigestResponse>(node, {.timeout = DigestServer::kResponseDelayMax, .what = notice},
                                [](const PeerRequests::Outcome<DigestResponse>&) {});
  }
  end_run(std::move(finding));
}

void ReplicaComparisons::retry(Duration delay) {
  run_->step = Step::none;
  next_attempt_ = broker_.now + delay;
}

// A difference that was found earlier stays until all replicas are known to agree.
void ReplicaComparisons::give_up(std::string reason) {
  ++counts_.not_compared;
  const auto earlier = findings_.find(run_->partition);
  if (earlier != findings_.end() && earlier->second.differs) return end_run(earlier->second);
  end_run(Finding{.partition = {}, .differs = false, .reason = std::move(reason)});
}

void ReplicaComparisons::end_run(std::optional<Finding> finding) {
  const Run run = *std::exchange(run_, std::nullopt);
  const auto earlier = findings_.extract(run.partition);
  const bool differed = !earlier.empty() && earlier.mapped().differs;
  const TopicImage* topic = broker_.image->find_topic(run.partition.topic);
  const bool differs = topic != nullptr && finding.has_value() && finding->differs;
  if (topic != nullptr && finding.has_value()) {
    finding->partition = {topic->name, run.partition.index};
    finding->partition_epoch = run.partition_epoch;
    if (differs && !differed) {
      report_event(*broker_.sink, NodeEvent::replicas_differ,
                   {{"partition", finding->partition.text()}, {"why", finding->reason}});
    }
    findings_.emplace(run.partition, std::move(*finding));
  }
  // A new difference is saved by the next periodic review of the findings, so that many share one write of the file.
  // Other findings wait until all partitions have been compared.
  has_unsaved_findings_ |= differs != differed || (!is_in_round_ && earlier.empty() == finding.has_value());
  if (has_unsaved_findings_ && queue_.empty()) save_findings();
}

// --- The file ottla.differences
// The file has one line per finding, with the topic id, a space, the partition index, and " unknown" if the partition
// was not compared. An additional line marks an unfinished round.

void ReplicaComparisons::load_findings() {
  const std::string self = node_text(broker_.self);
  const auto file =
      read_whole_file(replicas_.logs().directories().front().logs->disk, kDifferencesFile, kDifferencesFileSizeMax);
  for (std::string_view rest = file.ok() ? file->view().text() : ""; rest.find('\n') != rest.npos;) {
    std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(line.size() + 1);
    if (line == kUnfinishedRoundLine) {
      is_in_round_ = true;
      round_resumes_at_ = broker_.now + kRoundResumeDelay;
    }
    const bool differs = !line.ends_with(kNotComparedSuffix);
    if (!differs) line.remove_suffix(kNotComparedSuffix.size());
    const std::optional<Uuid> id = Uuid::parse(line.substr(0, line.find(' ')));
    const TopicImage* topic = id.has_value() ? broker_.image->find_topic(*id) : nullptr;
    const int64_t number = read_integer(line.substr(line.find(' ') + 1)).value_or(-1);
    if (topic == nullptr || number < 0 || number >= std::ssize(topic->partitions)) continue;
    const PartitionIndex index(static_cast<int32_t>(number));
    findings_[{*id, index}] = {
        {topic->name, index},
        differs,
        differs ? "a scrub found a difference before " + self + " restarted" : self + " has restarted since it tried"};
  }
}

// A failed write is retried at the next review. The file is not synced, because the event loop must not wait for the
// disk.
void ReplicaComparisons::save_findings() {
  if (!is_enabled()) {
    has_unsaved_findings_ = false;
    return;
  }
  std::string text = is_in_round_ ? std::string(kUnfinishedRoundLine) + "\n" : "";
  for (const auto& [key, finding] : findings_) {
    text += key.topic.text() + " " + std::to_string(key.index.value());
    text.append(finding.differs ? "" : kNotComparedSuffix).push_back('\n');
  }
  Disk& disk = replicas_.logs().directories().front().logs->disk;
  has_unsaved_findings_ = !write_replacement(disk, kDifferencesFile, BytesView::of(text)).ok() ||
                          !commit_replacement(disk, kDifferencesFile).ok();
}

}  // namespace ottla
