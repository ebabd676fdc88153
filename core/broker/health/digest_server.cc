#include "core/broker/health/digest_server.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "core/broker/health/replica_comparisons.h"
#include "core/replication/replica/replica_manager.h"
#include "core/storage/cleanup/digest_pass.h"

namespace ottla {
namespace {

constexpr Duration kDigestPollInterval = Duration::from_ms(5);
constexpr Duration kDigestTaskLifetime = Duration::from_s(10);
constexpr Duration kDigestWaitMax = Duration::from_s(10);

DigestResponse digest_refusal(std::string reason) {
  return {.status = DigestResponse::Status::refused, .reason = std::move(reason)};
}

// Returns why the replica cannot take part in the comparison, or an empty string if it can.
std::string_view find_obstacle(const Replica* replica, const DigestRequest& request) {
  if (replica == nullptr) return "has no replica";
  if (replica->state() == ReplicaState::failed) return "has a damaged or offline replica";
  if (!replica->ready()) return "is loading its replica";
  return replica->leader_epoch() == request.leader_epoch ? "" : "has seen an election";
}

}  // namespace

DigestServer::DigestServer(const BrokerState& broker, PeerRequests& peers, ReplicaManager& replicas,
                           ReplicaComparisons& comparisons, Jobs& jobs)
    : broker_(broker), peers_(peers), replicas_(replicas), jobs_(jobs) {
  peers.serve<DigestRequest>([this, &comparisons](const Requester& requester, const DigestRequest& request) {
    if (!request.difference.has_value()) return receive(requester, request);
    comparisons.remember({request.topic, request.index}, *request.difference);
    peers_.respond(requester, DigestResponse());
  });
}

DigestServer::~DigestServer() = default;

void DigestServer::receive(const Requester& requester, const DigestRequest& request) {
  auto task = std::ranges::find(tasks_, requester.node, [](const Task& each) { return each.requester.node; });
  // A request on a new link starts a new task even if its comparison number is the same, because a restarted node
  // reuses its numbers.
  if (task != tasks_.end() &&
      (task->request.comparison != request.comparison || task->requester.link != requester.link)) {
    remove(task);
    task = tasks_.end();
  }
  if (task == tasks_.end()) {
    if (request.range.has_value()) return peers_.respond(requester, digest_refusal("has resumed its compaction"));
    const Replica* replica = replicas_.table().peek({request.topic, request.index});
    if (const std::string_view why = find_obstacle(replica, request); !why.empty())
      return peers_.respond(requester, digest_refusal(std::string(why)));
    replicas_.maintenance().hold_compaction(replica->number());
    task = tasks_.insert(tasks_.end(), {requester, request, replica->number(), replica->log().generation()});
  }
  if (!task->request.range.has_value() && request.range.has_value()) {
    task->request.range = request.range;
    task->request.committed_end = request.committed_end;
    task->waits_since = Instant::never();
    tasks_.splice(tasks_.end(), tasks_, task);
  }
  task->requester = requester;
  task->asked_at = broker_.now;
  task->owes_response = true;
  advance_all();
}

std::list<DigestServer::Task>::iterator DigestServer::remove(std::list<Task>::iterator task) {
  replicas_.maintenance().release_compaction(task->log, broker_.now);
  return tasks_.erase(task);
}

void DigestServer::tick() {
  if (broker_.now >= next_step_) advance_all();
}

void DigestServer::advance_all() {
  next_step_ = Instant::never();
  bool is_first = true;
  for (auto task = tasks_.begin(); task != tasks_.end();) {
    const Instant end_of_life = task->asked_at + kDigestTaskLifetime;
    if (broker_.now >= end_of_life) {
      task = remove(task);
      continue;
    }
    std::optional<DigestResponse> response = task->owes_response ? advance(*task, is_first) : std::nullopt;
    const bool wants_digest = task->request.range.has_value();
    const bool has_ended =
        response.has_value() && (wants_digest || response->status == DigestResponse::Status::refused);
    if (task->owes_response && !response.has_value() && broker_.now - task->asked_at >= kResponseDelayMax)
      response = {.status = DigestResponse::Status::pending};
    if (response.has_value()) {
      peers_.respond(task->requester, std::move(*response));
      task->owes_response = false;
    }
    if (has_ended) {
      task = remove(task);
      continue;
    }
    is_first &= !wants_digest;
    next_step_ = std::min(next_step_, task->owes_response ? broker_.now + kDigestPollInterval : end_of_life);
    ++task;
  }
}

std::optional<DigestResponse> DigestServer::advance(Task& task, bool is_first) {
  Replica* replica = replicas_.find(task.log);
  if (const std::string_view why = find_obstacle(replica, task.request); !why.empty())
    return digest_refusal(std::string(why));
  if (replica->log().generation() != task.generation) return digest_refusal("has truncated or rewritten its log");
  if (replicas_.maintenance().is_compacting(replica->log())) return std::nullopt;
  if (!task.request.range.has_value()) {
    if (!replica->is_leader()) return describe(*replica);
    // A new leader cannot choose the range to compare yet. Its followers may know a higher high watermark, and may have
    // compacted up to it.
    if (!replica->is_high_watermark_current()) return digest_refusal("has just been elected");
    // The leadership check sends the high watermark to the followers, even if no further record is written.
    (void)replica->request_leadership_check();
    return describe(*replica);
  }
  if (!is_first || job_.has_value()) return std::nullopt;
  if (task.pass == nullptr) {
    std::optional<DigestResponse> refusal = begin_digest(task, *replica);
    if (task.pass == nullptr) return refusal;
  }
  if (!task.pass->has_ended()) {
    const size_t directory = directory_of(task.log);
    const Scrubber& scrubber = replicas_.scrubber(directory);
    if (broker_.now < scrubber.paid_until()) {
      next_step_ = std::min(next_step_, scrubber.paid_until());
      return std::nullopt;
    }
    task.pass->announce_read(replica->log(), scrubber.piece_size());
    job_ = {jobs_.start(std::make_unique<DigestJob>(std::move(task.pass), scrubber.piece_size())), broker_.now,
            directory};
    task.has_job = true;
    return std::nullopt;
  }
  if (!task.pass->error().empty()) {
    // The scrubber checks the unreadable replica, and has it repaired if it is damaged.
    replicas_.scrubber(directory_of(task.log)).request(replica->partition());
    return digest_refusal("cannot read its replica: " + task.pass->error());
  }
  DigestResponse response = describe(*replica);
  response.digest = task.pass->digest();
  // All transactions in the range have ended. A replica that still considers one open would block its consumers there,
  // so its digest is made to differ. A transaction that began below the range does not count, because a replica that
  // was copied from the log start cannot know about it.
  const DigestRange& range = *task.request.range;
  const Offset open = replica->log().producers().first_unstable_offset(replica->high_watermark()).value_or(range.end);
  if (open >= range.start && open < range.end) response.digest.sums[range.by_key ? 0 : range.slice_of(open)] ^= 1;
  return response;
}

std::optional<DigestResponse> DigestServer::begin_digest(Task& task, Replica& replica) {
  const DigestRange& range = *task.request.range;
  Log& log = replica.log();
  task.waits_since = std::min(task.waits_since, broker_.now);
  const bool is_late = broker_.now - task.waits_since >= kDigestWaitMax;
  if (log.segments[0].base() > range.start) return digest_refusal("has deleted records meanwhile");
  // Above its own high watermark, a follower may have records of an earlier leader that it has yet to truncate.
  if (replica.high_watermark() < task.request.committed_end)
    return is_late ? std::optional(digest_refusal("lags behind the leader")) : std::nullopt;

  LogResult<AbortedRead> aborted = range.by_key ? log.reader.aborted_in(range.start, range.end) : AbortedRead();
  if (!aborted.ok() || aborted->needs_cold_read) {
    if (!aborted.ok() || is_late) return digest_refusal("cannot read the aborted transactions of its replica");
    if (broker_.now < task.next_index_read) return std::nullopt;
    task.next_index_read = broker_.now + kDigestPollInterval * 4;
    (void)log.reader.start_cold_read({.offset = aborted->cold_offset, .end = log.log_end(), .size_max = 1});
    return std::nullopt;
  }
  // The digest's hash map of keys gets only half of the job's memory, because it holds two tables while it grows.
  DigestPass::Input input{.disk = &replicas_.logs().directory(task.log).disk,
                          .directory = log.directory(),
                          .sources = DigestPass::sources_of(log, range),
                          .range = range,
                          .aborted = std::move(aborted->aborted),
                          .map_size_max = broker_.memory.of_one_job() / 2};
  std::array<uint8_t, sizeof(HashSecret)> secret{};
  broker_.entropy->fill(secret);
  std::memcpy(input.secret.data(), secret.data(), secret.size());
  task.pass = std::make_unique<DigestPass>(std::move(input));
  return std::nullopt;
}

DigestResponse DigestServer::describe(const Replica& replica) const {
  return {.log_start = replica.local_start(),
          .last_stable_offset = replica.last_stable_offset(),
          .high_watermark = replica.high_watermark(),
          .compacts = replica.log().settings().compacts,
          .has_lost_records = replicas_.repair().has_loss_report(replica.partition())};
}

bool DigestServer::completed(JobId id, Job& result) {
  if (!job_.has_value() || job_->id != id) return false;
  auto& job = finished<DigestJob>(result);
  replicas_.scrubber(job_->directory).pay_for(job.read_size(), job_->began);
  read_size_ += job.read_size();
  job_.reset();
  if (const auto task = std::ranges::find(tasks_, true, &Task::has_job); task != tasks_.end()) {
    task->has_job = false;
    task->pass = job.take_pass();
  }
  advance_all();
  return true;
}

}  // namespace ottla
