#include "core/sim/world/workloads/raw_transactional_producer.h"

#include "core/wire/messages/09_offset_fetch.h"
#include "core/wire/messages/10_find_coordinator.h"
#include "core/wire/messages/22_init_producer_id.h"

namespace ottla::sim {
namespace {

constexpr size_t kFormerMax = 6;  // identities whose late requests are still tried

}  // namespace

RawTransactionalProducer::RawTransactionalProducer(World& world, Invariants& invariants, TransactionInvariants& transactions, Options options)
    : world_(world),
      invariants_(invariants),
      transactions_(transactions),
      options_(std::move(options)),
      id_(transactional_id(options_.number)),
      prng_(world.prng().fork()),
      client_(world.add_client(id_)),
      zombie_(world.add_client(id_ + "-late")),
      task_(world, prng_.fork(), Duration::from_us(500), Duration::from_ms(8), [this] { act(); }) {
  if (options_.input) fetcher_ = &client_.client().add_fetcher({.wait_max = Duration::from_ms(20)});
  client_.on_turn = [this] { look(); };
  start();
}

// A transaction that timed out was aborted, and its producer fenced. Such a producer starts again. Nothing else excuses
// a refusal: an empty transaction, and the time between two of them, have no timeout.
void RawTransactionalProducer::refused(const char* what, ErrorCode error) {
  if (!options_.may_time_out || !transaction_ || !touched_) {
    return invariants_.report_violation(id_ + " made no mistake, and its " + what + " got the fatal error " +
                           std::string(error_name(error)));
  }
  transactions_.ended(*transaction_, false);
  transaction_.reset();
  crash();
  start();
}

void RawTransactionalProducer::start() {
  process_ = true;
  ready_ = false;
  find_coordinator(1, [this] {
    find_identity(std::nullopt, [this] { options_.input ? find_coordinator(0, [this] { find_input(); }) : ready(); });
  });
}

void RawTransactionalProducer::crash() {
  if (transaction_) transactions_.abandoned(*transaction_);
  transaction_.reset();
  batches_.clear();
  inputs_.clear();
  to_stage_.reset();
  process_ = ready_ = writing_ = gave_up_ = false;
  ++process_count_;
}

void RawTransactionalProducer::crash_for_a_while() {
  crash();
  process_ = true;
  const Duration most = prng_.chance(1, 4) ? Duration::from_s(4) : Duration::from_ms(20);
  world_.clock().after(Duration::from_us(prng_.between(1, most.us())), [this, process = process_count_] {
    if (process == process_count_) start();
  });
}

void RawTransactionalProducer::find_coordinator(int8_t type, Then then) {
  ask<wire::FindCoordinatorRequest, wire::FindCoordinatorResponse>(
      "FindCoordinator", {},
      [this, type](wire::FindCoordinatorRequest& request, wire::Arena&) {
        request.key = std::string_view(id_);
        request.key_type = type;
      },
      [](const wire::FindCoordinatorResponse& response) { return error_from_wire(response.error_code); }, 3,
      std::move(then));
}

// `known`: the producer goes on after an error, as the one that it is (KIP-360).
void RawTransactionalProducer::find_identity(std::optional<ProducerIdAndEpoch> known, Then then) {
  ask<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
      "InitProducerId", CoordinatorKey::of_transactions(id_),
      [this, known](wire::InitProducerIdRequest& request, wire::Arena&) {
        request.transactional_id = wire::String(std::string_view(id_));
        request.transaction_timeout_ms = static_cast<int32_t>(options_.timeout.ms());
        if (!known) return;
        request.producer_id = known->producer.value();
        request.producer_epoch = known->epoch.value();
      },
      [this](const wire::InitProducerIdResponse& response) {
        if (response.error_code != 0) return error_from_wire(response.error_code);
        become({ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)});
        retire_last_identity();
        return ErrorCode::none;
      },
      4, std::move(then));
}

void RawTransactionalProducer::become(const ProducerIdAndEpoch& producer) {
  if (identity_.producer.producer != kNoProducer) last_identity_ = std::move(identity_);
  identity_ = {.producer = producer};
}

// Called when the coordinator has let the present identity in. All markers of the last one are written then, so nothing
// that it sent may be taken any more. Before, it may still get into its own last transaction.
void RawTransactionalProducer::retire_last_identity() {
  if (!last_identity_) return;
  former_.push_back(*std::exchange(last_identity_, std::nullopt));
  if (former_.size() > kFormerMax) former_.pop_front();
}

void RawTransactionalProducer::find_input() {
  ask<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
      "OffsetFetch", CoordinatorKey::of_group(id_),
      [this](wire::OffsetFetchRequest& request, wire::Arena& arena) {
        const auto group = arena.array<wire::OffsetFetchRequest::Group>(1);
        const auto topic = arena.array<wire::OffsetFetchRequest::Topic>(1);
        const auto index = arena.array<int32_t>(1);
        index[0] = options_.input->partition.value();
        topic[0].name = std::string_view(options_.input->topic);
        topic[0].partition_indexes = index;
        group[0].group_id = std::string_view(id_);
        group[0].topics = wire::Array<wire::OffsetFetchRequest::Topic>(topic);
        request.groups = group;
        request.require_stable = true;
      },
      [this](const wire::OffsetFetchResponse& response) {
        const auto& group = response.groups[0];
        if (group.error_code != 0) return error_from_wire(group.error_code);
        const auto& told = group.topics[0].partitions[0];
        if (told.error_code == 0) input_ = Offset(std::max<int64_t>(told.committed_offset, 0));
        return error_from_wire(told.error_code);
      },
      8,
      [this] {
        transactions_.found_offset(options_.number, input_);
        fetcher_->assign(*options_.input, input_);
        ready();
      });
}

void RawTransactionalProducer::ready() {
  ready_ = true;
  client_.changed();
}

void RawTransactionalProducer::look() {
  Fetched fetched;
  while (fetcher_ != nullptr && fetcher_->take(fetched)) {
    for (const auto& [offset, number] : invariants_.saw(fetched)) {
      // Records that were under way when the producer went back to an earlier offset come a second time.
      if (offset == input_ + static_cast<int64_t>(inputs_.size())) inputs_.push_back(offset);
    }
  }
}

void RawTransactionalProducer::act() {
  if (prng_.chance(1, 20)) send_zombie_request();
  if (process_ && !resting_ && prng_.chance(1, 300)) crash_for_a_while();
  if (ready_ && !transaction_ && !resting_) begin();
}

void RawTransactionalProducer::rest() {
  resting_ = true;
  if (process_ && options_.may_time_out && prng_.chance(1, 2)) crash();
}

}  // namespace ottla::sim
