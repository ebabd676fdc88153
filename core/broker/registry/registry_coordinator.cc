#include "core/broker/registry/registry_coordinator.h"

#include <optional>
#include <utility>

#include "core/broker/registry/registry_access.h"
#include "core/coordinators/registry/state.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {

class RegistryCoordinator::Shard final : public CoordinatorShard {
 public:
  Shard(Timeline& timeline, CoordinatorWriter& records, RegistryCoordinator& owner)
      : state(timeline, owner.environment_), writer(records), current(owner.state_) {
    current = &state;
  }
  ~Shard() override {
    if (current == &state) current = nullptr;
  }

  bool replay(const ReplayedRecord& record) override { return state.replay(record.key, record.value); }
  // The registry keeps no state outside its log, so these callbacks have nothing to do.
  void on_loaded(Instant, Timestamp) override {}
  void on_rolled_back(ErrorCode) override {}
  void on_unloaded(ErrorCode) override {}
  void tick(Instant, Timestamp) override {}
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }

  registry::State state;
  CoordinatorWriter& writer;
  const registry::State*& current;
};

struct RegistryCoordinator::Request {
  enum class Stage : uint8_t { waiting, working, committing, done };

  Requester sender;
  Instant deadline;
  RegistryRequest message;
  // The user who makes a write. It is empty for a fetch.
  std::string user{};
  UserShares::Place place{};
  JobQueue::Handle job{};
  Stage stage = Stage::waiting;
  std::optional<uint64_t> leadership_check{};
  std::optional<registry::Call> call{};
};

class RegistryCoordinator::WriteReply final : public Reply {
 public:
  WriteReply(RegistryCoordinator& coordinator, const RequestPtr& request, HttpResponse response, bool has_written)
      : coordinator_(coordinator), request_(request), response_(std::move(response)), has_written_(has_written) {}

  void send() override {
    end({.what = RegistryWriteResult{response_.status, std::move(response_.content_type), std::move(response_.body)}});
  }
  // If the request has written records, its outcome is unknown, because the next leader may have them.
  void refuse(ErrorCode) override {
    end({.error = has_written_ ? ErrorCode::request_timed_out : ErrorCode::not_coordinator});
  }

 private:
  void end(RegistryResponse response) {
    if (const RequestPtr request = request_.lock()) coordinator_.respond(*request, std::move(response));
  }

  RegistryCoordinator& coordinator_;
  const std::weak_ptr<Request> request_;
  HttpResponse response_;
  const bool has_written_;
};

RegistryCoordinator::RegistryCoordinator(const AccessContext& access, PeerRequests& peers, ReplicaManager& replicas,
                                         Purgatory& purgatory, registry::Environment& environment,
                                         RegistryRouter& router, SchemaJobs& jobs, int64_t turn_work_max)
    : broker_(access.broker),
      access_(access),
      peers_(peers),
      replicas_(replicas),
      environment_(environment),
      router_(router),
      jobs_(jobs),
      budget_(turn_work_max),
      shares_(environment.requests_size_max),
      shards_({.self = broker_.self,
               .topic = kSchemasTopic,
               .factory = this,
               .replicas = &replicas,
               .purgatory = &purgatory,
               .sink = broker_.sink,
               .turn_work_max = turn_work_max},
              broker_.now, broker_.wall) {
  peers.serve<RegistryRequest>(
      [this](const Requester& sender, RegistryRequest request) { receive(sender, std::move(request)); });
}

RegistryCoordinator::~RegistryCoordinator() = default;

std::unique_ptr<CoordinatorShard> RegistryCoordinator::make(Timeline& timeline, CoordinatorWriter& writer) {
  return std::make_unique<Shard>(timeline, writer, *this);
}

void RegistryCoordinator::receive(const Requester& sender, RegistryRequest request) {
  if (sender.timeout == Duration()) return abandon(sender);
  if (is_stopped_) return peers_.respond(sender, RegistryResponse{.error = ErrorCode::coordinator_not_available});
  const RequestPtr added(new Request{sender, broker_.now + sender.timeout, std::move(request)});
  // Only writes are charged to a user. Each node has one fetch at a time, so fetches need no limit, and writes cannot
  // crowd them out.
  if (const auto* write = std::get_if<RegistryWrite>(&added->message.what)) {
    added->user = write->principal.account_name(write->client_host);
    if (!hold(*added, sizeof(Request) + write->target.size() + write->body.size())) return;
  }
  requests_.push_back(added);
}

bool RegistryCoordinator::hold(Request& request, size_t size) {
  if (request.place.take(shares_, request.user, size)) return true;
  const HttpResponse refusal = refuse_registry_request(*broker_.sink, request.user, shares_.is_too_large(size));
  respond(request, {.what = RegistryWriteResult{refusal.status, refusal.content_type, refusal.body}});
  return false;
}

void RegistryCoordinator::abandon(const Requester& sender) {
  for (const RequestPtr& request : requests_) {
    if (request->sender.link == sender.link && request->sender.correlation_id == sender.correlation_id)
      request->stage = Request::Stage::done;
  }
}

void RegistryCoordinator::respond(Request& request, RegistryResponse response) {
  if (std::exchange(request.stage, Request::Stage::done) == Request::Stage::done) return;
  request.job = {};
  peers_.respond(request.sender, std::move(response));
}

void RegistryCoordinator::stop() {
  is_stopped_ = true;
  shards_.stop();
  for (const RequestPtr& request : requests_) respond(*request, {.error = ErrorCode::not_coordinator});
}

// --- Turns

void RegistryCoordinator::tick() {
  budget_.renew();
  shards_.tick(broker_.now, broker_.wall);
}

// Every waiting request is retried in each turn. Whatever it waits for happens in a turn of this broker, so it needs no
// wake-up.
bool RegistryCoordinator::turn() {
  bool moved = false;
  next_deadline_ = Instant::never();
  for (const RequestPtr& request : requests_) {
    const bool has_given_up = request->deadline <= broker_.now || !request->sender.is_connected();
    if (has_given_up) request->stage = Request::Stage::done;
    if (request->stage == Request::Stage::waiting && !budget_.has_left()) {
      next_deadline_ = broker_.now;
    } else if (request->stage == Request::Stage::waiting) {
      moved |= advance(request);
    }
    if (request->stage != Request::Stage::done) next_deadline_ = std::min(next_deadline_, request->deadline);
  }
  std::erase_if(requests_, [&](const RequestPtr& request) { return request->stage == Request::Stage::done; });
  return shards_.turn() || moved;
}

bool RegistryCoordinator::advance(const RequestPtr& request) {
  const LeaderEpoch epoch = request->message.leader_epoch;
  const PartitionImage* partition = router_.partition();
  // The sender has a newer metadata image, so the request waits until this node has caught up.
  if (partition == nullptr || partition->leader_epoch < epoch) return false;
  // A request for an earlier epoch is refused, because its sender has given up on it and may have sent it again.
  const CoordinatorShards::Access access = partition->leader_epoch == epoch
                                               ? shards_.find(PartitionIndex(0))
                                               : CoordinatorShards::Access{ErrorCode::not_coordinator};
  if (access.loading) return false;
  if (access.error != ErrorCode::none) {
    respond(*request, {.error = access.error});
    return true;
  }
  Replica& replica = *replicas_.find(access.log);
  auto& shard = static_cast<Shard&>(*access.coordinator);
  // The coordinator's state may still belong to the previous leader epoch, because it is unloaded only when the log
  // reports the change of leader.
  if (!replica.is_leader() || replica.leader_epoch() != epoch || shard.writer.epoch() != epoch) return false;
  const bool is_new = !request->leadership_check.has_value();
  if (is_new) request->leadership_check = replica.request_leadership_check();
  if (!replica.has_confirmed(*request->leadership_check)) return is_new;
  if (std::holds_alternative<RegistryFetch>(request->message.what)) return fetch(*request, replica);
  write(request, shard, replica);
  return true;
}

// --- Fetches

bool RegistryCoordinator::fetch(Request& request, Replica& replica) {
  // Copying this many bytes costs one unit of the turn budget.
  constexpr size_t kCopiedPerUnit = 2048;
  if (!replica.ready()) return false;
  const RegistryFetch& wanted = std::get<RegistryFetch>(request.message.what);
  RegistryRecords records{.committed_end = replica.high_watermark(),
                          .removed_tombstones_end = replica.log().compaction.removed_tombstones_end()};
  // The fetching node has to reload its view from the start if compaction has removed tombstones that it has not seen.
  // Otherwise it would keep deleted values.
  if (wanted.position > Offset(0) && wanted.position < records.removed_tombstones_end &&
      wanted.removed_tombstones_end != records.removed_tombstones_end) {
    respond(request, {.error = ErrorCode::offset_out_of_range});
    return true;
  }
  ReplicatedLog& log = replica.replicated();
  if (const Offset position = std::max(wanted.position, log.log_start()); position < records.committed_end) {
    auto read = log.read(position, limits::kRegistryFetchSizeMax);
    if (!read.ok()) {
      respond(request, {.error = ErrorCode::coordinator_not_available});
      return true;
    }
    // The fetch waits while a job reads the batches from disk.
    if (!read->has_value()) return false;
    records.batches = std::move((*read)->batches);
  }
  budget_.spend(1 + static_cast<int64_t>(records.batches.size() / kCopiedPerUnit));
  respond(request, {.what = std::move(records)});
  return true;
}

// --- Writes

void RegistryCoordinator::write(const RequestPtr& request, Shard& shard, const Replica& replica) {
  // Replaying this many bytes costs one unit of the turn budget.
  constexpr size_t kReplayedPerUnit = 64;
  constexpr int32_t kTooLarge = 42209;
  RegistryWrite& wanted = std::get<RegistryWrite>(request->message.what);
  if (!request->call.has_value()) {
    request->call.emplace(
        HttpRequest{
            .method = std::move(wanted.method), .target = std::move(wanted.target), .body = std::move(wanted.body)},
        broker_.cluster_id);
  }
  registry::Call::Step step =
      request->call->advance(shard.state, RegistryPermissions(access_, wanted.principal, wanted.client_host));
  budget_.spend(step.cost + static_cast<int64_t>(step.records.size_in_batch() / kReplayedPerUnit));
  if (step.limit) report_limit(*broker_.sink, *step.limit, request->user);
  if (!step.work) request->call.reset();
  if (!hold(*request, step.work ? request->call->memory_size() : sizeof(Request) + step.response.body.size())) return;
  if (step.work) {
    request->stage = Request::Stage::working;
    request->job = jobs_.start(request->user, std::move(step.work), [working = request.get()] {
      if (working->stage == Request::Stage::working) working->stage = Request::Stage::waiting;
    });
    return;
  }
  // min.insync.replicas is checked before the write. The log would refuse the batch only later, when the sender can no
  // longer be told that nothing was written.
  const bool has_records = !step.records.empty();
  if (has_records && !replica.has_min_isr()) return respond(*request, {.error = ErrorCode::not_enough_replicas});
  const ErrorCode error = shard.writer.write(step.records);
  if (error == ErrorCode::message_too_large) {
    step.response = registry::error_response(
        kTooLarge, "The change needs " + std::to_string(step.records.size_in_batch()) + " bytes of records; at most " +
                       std::to_string(limits::kMaxMessageBytesDefault) +
                       " fit in one batch. Split a schema with references, or delete versions one by one");
  } else if (error != ErrorCode::none) {
    return respond(*request, {.error = error});
  }
  request->stage = Request::Stage::committing;
  shard.writer.respond(std::make_unique<WriteReply>(*this, request, std::move(step.response), has_records));
}

}  // namespace ottla
