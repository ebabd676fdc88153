#include "core/sim/world/workloads/offset_committers.h"

#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/sim/world/workloads/group_requests.h"

namespace ottla::sim {

namespace {

constexpr Duration kCommitterTimeout = Duration::from_s(10);
// From this version of TxnOffsetCommit on, the coordinator adds the group's partition to the transaction.
constexpr wire::Version kImplicitAddVersion = 5;

}  // namespace

ZombieCommitter::ZombieCommitter(World& world, Invariants& invariants, const GroupInvariants& groups,
                                 std::vector<TopicPartition> partitions)
    : invariants_(invariants),
      groups_(groups),
      partitions_(std::move(partitions)),
      prng_(world.prng().fork()),
      client_(world.add_client("zombie")),
      task_(world, prng_.fork(), Duration::from_ms(20), Duration::from_ms(200), [this] { act(); }) {}

void ZombieCommitter::act() {
  const auto as = groups_.pick_stale(prng_);
  if (!as) return;
  client_.call<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(
      kCommitterTimeout,
      [this, as, partition = prng_.pick(std::span(partitions_))](wire::OffsetCommitRequest& request,
                                                                 wire::Arena& arena) {
        MemberIdentity sent = *as;
        // The member may have got this epoch again while the request waited for a coordinator, and the commit would
        // count. So does one for a partition that it has kept.
        if (!groups_.is_stale(sent) || groups_.may_have_kept(sent, partition)) sent.member = "nobody";
        build_offset_commit(sent, partition, Offset(0), request, arena);
      },
      [this, as](ErrorCode error, const wire::OffsetCommitResponse& response) {
        if (error != ErrorCode::none) return;
        const ErrorCode refusal = error_from_wire(response.topics[0].partitions[0].error_code);
        if (is_retriable(refusal)) return client_.client().admin().refresh_metadata();
        if (refusal != ErrorCode::none) {
          ++refused_;
          return;
        }
        if (!groups_.is_stale(*as) && invariants_.exempt(Exemption::member_epoch_reused)) return;
        invariants_.report_violation("a zombie's commit was accepted: of " + as->member + " of " + as->group + " in " +
                                     std::to_string(as->epoch));
      },
      kOffsetsByNameMaxVersion, CoordinatorKey::of_group(as->group));
}

StaleCoordinatorProbe::StaleCoordinatorProbe(World& world, Invariants& invariants, TopicPartition partition)
    : invariants_(invariants),
      partition_(std::move(partition)),
      node_count_(static_cast<int32_t>(world.broker_count())),
      prng_(world.prng().fork()),
      commit_client_(world.add_client("roaming writer")),
      fetch_client_(world.add_client("roaming reader")),
      task_(world, prng_.fork(), Duration::from_ms(20), Duration::from_ms(100), [this] { act(); }) {}

void StaleCoordinatorProbe::act() {
  const MemberIdentity as{.group = "roaming-" + std::to_string(++group_count_), .member = {}, .epoch = -1};
  const BrokerId at(static_cast<int32_t>(prng_.between(1, node_count_)));
  commit_client_.call<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(
      Duration::from_s(1),
      [this, as](wire::OffsetCommitRequest& request, wire::Arena& arena) {
        build_offset_commit(as, partition_, Offset(1), request, arena);
      },
      [this, as, at](ErrorCode error, const wire::OffsetCommitResponse& response) {
        if (error != ErrorCode::none || response.topics[0].partitions[0].error_code != 0) return;
        ++commits_;
        for (int32_t other = 1; other <= node_count_; ++other) {
          if (other != at.value()) fetch_offset(as.group, BrokerId(other));
        }
      },
      kOffsetsByNameMaxVersion, at);
}

void StaleCoordinatorProbe::fetch_offset(const std::string& group, BrokerId at) {
  fetch_client_.call<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
      Duration::from_s(1),
      [this, group](wire::OffsetFetchRequest& request, wire::Arena& arena) {
        build_offset_fetch(group, partition_, request, arena);
      },
      [this, group, at](ErrorCode error, const wire::OffsetFetchResponse& response) {
        if (error != ErrorCode::none) return;
        const auto [refused, offset] = parse_offset_fetch(response);
        if (refused != ErrorCode::none || offset == Offset(1)) return;
        invariants_.report_violation(group + ": the committed offset regressed to " + std::to_string(offset.value()) +
                                     " at node " + std::to_string(at.value()));
      },
      kOffsetsByNameMaxVersion, at);
}

TxnOffsetCommitter::TxnOffsetCommitter(World& world, Invariants& invariants, std::string name, TopicPartition partition)
    : invariants_(invariants),
      prng_(world.prng().fork()),
      client_(world.add_client(name)),
      fields_{.id = name, .partition = std::move(partition), .group = std::move(name)},
      task_(world, prng_.fork(), Duration::from_ms(5), Duration::from_ms(60), [this] { act(); }) {}

template <class Request, class Response>
void TxnOffsetCommitter::send_request(CoordinatorKey to, std::function<void(Request&, wire::Arena&)> build,
                                      std::function<void(ErrorCode, const Response&)> done, wire::Version highest) {
  in_flight_ = true;
  client_.call<Request, Response>(
      kCommitterTimeout, std::move(build),
      [this, done = std::move(done)](ErrorCode error, const Response& response) {
        in_flight_ = false;
        done(error, response);
      },
      highest, std::move(to));
}

void TxnOffsetCommitter::act() {
  if (in_flight_) return;
  switch (step_) {
    case Step::begins: return begin();
    case Step::stages: return quiescing_ ? void(step_ = Step::idle) : commit_offset();
    case Step::fetches:
    case Step::waits: return fetch_offset();
    case Step::ends: return end();
    case Step::idle: return;
  }
}

// The coordinator aborts an open transaction first. If its commit was requested, that may have come before the abort.
void TxnOffsetCommitter::begin() {
  client_.client().admin().refresh_metadata();  // something may have failed because the cached coordinator is stale
  send_request<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
      CoordinatorKey::of_transactions(fields_.id),
      [this](wire::InitProducerIdRequest& request, wire::Arena&) {
        request.transactional_id = std::string_view(fields_.id);
        request.transaction_timeout_ms = 60'000;
      },
      [this](ErrorCode error, const wire::InitProducerIdResponse& response) {
        if (error != ErrorCode::none || response.error_code != 0) return;
        fields_.producer = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
        step_ = Step::fetches;
      });
}

void TxnOffsetCommitter::commit_offset() {
  fields_.offset = Offset(prng_.between(0, 1'000'000));
  send_request<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>(
      CoordinatorKey::of_group(fields_.group),
      [this](wire::TxnOffsetCommitRequest& request, wire::Arena& arena) { fields_.fill(request, arena); },
      [this](ErrorCode error, const wire::TxnOffsetCommitResponse& response) {
        const bool done = error == ErrorCode::none && response.topics[0].partitions[0].error_code == 0;
        step_ = done ? Step::waits : Step::begins;
      },
      kImplicitAddVersion);
}

void TxnOffsetCommitter::fetch_offset() {
  send_request<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
      CoordinatorKey::of_group(fields_.group),
      [this](wire::OffsetFetchRequest& request, wire::Arena& arena) {
        build_offset_fetch(fields_.group, fields_.partition, request, arena);
      },
      [this](ErrorCode error, const wire::OffsetFetchResponse& response) {
        if (error != ErrorCode::none) return;
        const auto [refused, offset] = parse_offset_fetch(response);
        on_offset_fetched(refused, offset);
      },
      kOffsetsByNameMaxVersion);
}

void TxnOffsetCommitter::on_offset_fetched(ErrorCode error, Offset offset) {
  const std::string where = fields_.partition.text() + " of " + fields_.group;
  if (step_ == Step::waits) {
    if (error == ErrorCode::none)
      invariants_.report_violation(where + ": a lookup found a stable offset while a transaction may change it");
    if (error == ErrorCode::unstable_offset_commit) {
      step_ = Step::ends;
    } else {
      client_.client().admin().refresh_metadata();  // another broker coordinates the group by now
    }
    return;
  }
  if (error != ErrorCode::none)
    return client_.client().admin().refresh_metadata();  // or some markers are to be written
  if (!possible_offsets_.contains(offset))
    invariants_.report_violation(where + ": the committed offset is " + std::to_string(offset.value()) +
                                 ", not what was committed, " + std::to_string(possible_offsets_.begin()->value()));
  possible_offsets_ = {offset};
  step_ = Step::stages;
}

void TxnOffsetCommitter::end() {
  fields_.commit = prng_.chance(2, 3);
  if (fields_.commit) possible_offsets_.insert(fields_.offset);
  send_request<wire::EndTxnRequest, wire::EndTxnResponse>(
      CoordinatorKey::of_transactions(fields_.id),
      [this](wire::EndTxnRequest& request, wire::Arena& arena) { fields_.fill(request, arena); },
      [this](ErrorCode error, const wire::EndTxnResponse& response) {
        step_ = Step::begins;  // if this failed, a lookup after a new start shows what became of it
        if (error != ErrorCode::none || response.error_code != 0) return;
        ++operations_;
        if (fields_.commit) possible_offsets_ = {fields_.offset};
        fields_.producer = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
        step_ = Step::fetches;
      });
}

}  // namespace ottla::sim
