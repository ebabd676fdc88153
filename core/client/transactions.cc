#include "core/client/transactions.h"

#include <algorithm>
#include <utility>

#include "core/client/partitions_by_topic.h"
#include "core/wire/messages/22_init_producer_id.h"
#include "core/wire/messages/24_add_partitions_to_txn.h"
#include "core/wire/messages/25_add_offsets_to_txn.h"
#include "core/wire/messages/26_end_txn.h"
#include "core/wire/messages/28_txn_offset_commit.h"

namespace ottla {
namespace {

constexpr Duration kRequestTimeout = Duration::from_s(10);

// For each request, the last version for brokers whose transactions share an epoch, and the last for those where each
// transaction has its own.
constexpr wire::Version kProduce[] = {11, wire::kVersionLast};
constexpr wire::Version kCommitOffsets[] = {4, 5};
constexpr wire::Version kEnd[] = {4, 5};
constexpr wire::Version kAddPartitions = 3;  // only brokers use later ones

}  // namespace

TransactionManager::TransactionManager(ClientNetwork& network, ClientAdmin& admin, Options options)
    : network_(network), admin_(admin), options_(std::move(options)) {
  find_identity(Instant::never(), [this](ErrorCode error) { refusal_ = error; });
}

wire::Version TransactionManager::produce_version() const { return kProduce[each_has_epoch_ ? 1 : 0]; }

template <class Request, class Response>
void TransactionManager::ask(ClientTarget to, wire::Version highest, Instant deadline,
                             std::function<void(Request&, wire::Arena&)> fill,
                             std::function<ErrorCode(const Response&)> read, Done done) {
  ++awaited_;
  admin_.call<Request, Response>(
      kRequestTimeout, [fill](Request& request, wire::Arena& arena, wire::Version) { fill(request, arena); },
      [=, this](ErrorCode error, const Response& response) {
        --awaited_;
        if (error == ErrorCode::none) error = read(response);
        // The member learns its new epoch with its next heartbeat.
        if (!is_retriable(error) && error != ErrorCode::stale_member_epoch) return done(error);
        admin_.refresh_metadata();
        if (network_.now() + options_.pause >= deadline) return done(ErrorCode::timed_out);
        ++awaited_;
        later_.push_back({network_.now() + options_.pause, [=, this] {
                            --awaited_;
                            ask<Request, Response>(to, highest, deadline, fill, read, done);
                          }});
      },
      highest, to);
}

void TransactionManager::tick() {
  std::vector<Later> due;
  const auto is_due = [&](const Later& one) { return one.at <= network_.now(); };
  std::ranges::copy_if(later_, std::back_inserter(due), is_due);
  std::erase_if(later_, is_due);
  for (const Later& one : due) one.run();
  if (!wanted_.empty() && !is_adding_ && identity_.id != kNoProducer) add_partitions();
}

Instant TransactionManager::next_deadline() const {
  Instant next = Instant::never();
  for (const Later& one : later_) next = std::min(next, one.at);
  return next;
}

// A producer that has an identity keeps its id and gets a higher epoch, unless a newer producer has taken over.
void TransactionManager::find_identity(Instant deadline, Done done) {
  using Asked = wire::InitProducerIdRequest;
  using Told = wire::InitProducerIdResponse;
  const ProducerIdentity before = std::exchange(identity_, ProducerIdentity());
  ask<Asked, Told>(
      coordinator(), 5, deadline,
      [this, before](Asked& request, wire::Arena&) {
        request.transactional_id = std::string_view(options_.id);
        request.transaction_timeout_ms = static_cast<int32_t>(options_.timeout.ms());
        request.producer_id = before.id.value();
        request.producer_epoch = before.epoch.value();
      },
      [this](const Told& told) {
        const ErrorCode error = error_from_wire(told.error_code);
        if (error == ErrorCode::none) {
          identity_ = {ProducerId(told.producer_id), ProducerEpoch(told.producer_epoch)};
          each_has_epoch_ = network_.finalized("transaction.version") >= 2;
        }
        return error;
      },
      std::move(done));
}

// --- The open transaction

void TransactionManager::fail(ErrorCode error) {
  if (failure_ == ErrorCode::none) failure_ = error;
}

bool TransactionManager::has(const TopicPartition& partition) {
  if (failure_ != ErrorCode::none) return false;
  if (each_has_epoch_) {
    is_known_ = true;
    return true;
  }
  if (partitions_.contains(partition)) return true;
  wanted_.insert(partition);
  return false;
}

void TransactionManager::add_partitions() {
  using Asked = wire::AddPartitionsToTxnRequest;
  using Told = wire::AddPartitionsToTxnResponse;
  is_adding_ = is_known_ = true;
  const std::set<TopicPartition> added = std::exchange(wanted_, {});
  ask<Asked, Told>(
      coordinator(), kAddPartitions, network_.now() + options_.timeout,
      [this, added](Asked& request, wire::Arena& arena) {
        request.v3_and_below_transactional_id = std::string_view(options_.id);
        request.v3_and_below_producer_id = identity_.id.value();
        request.v3_and_below_producer_epoch = identity_.epoch.value();
        const auto topics = arena.array<Asked::Topic>(added.size());
        size_t count = 0;
        for_each_topic(added, [&](const std::string& name, auto first, auto last) {
          topics[count].name = arena.copy(name);
          topics[count++].partitions = partition_numbers(first, last, arena);
        });
        request.v3_and_below_topics = topics.first(count);
      },
      [](const Told& told) {
        // An error about one partition stands for all: nothing of the request was done then.
        for (const auto& topic : told.results_by_topic_v3_and_below) {
          for (const auto& one : topic.results_by_partition) {
            const ErrorCode error = error_from_wire(one.partition_error_code);
            if (error != ErrorCode::none && error != ErrorCode::operation_not_attempted) return error;
          }
        }
        return ErrorCode::none;
      },
      [this, added](ErrorCode error) {
        is_adding_ = false;
        if (error != ErrorCode::none) return fail(error);
        partitions_.insert(added.begin(), added.end());
      });
}

void TransactionManager::end(bool commit, TransactionOffsets offsets, Instant deadline, Done done) {
  const auto finished = [this, commit, deadline, done = std::move(done)](ErrorCode error) {
    if (error != ErrorCode::none) {
      fail(error);
      return done(error);
    }
    finish(commit, deadline, done);
  };
  if (!commit || offsets.offsets.empty()) return finished(ErrorCode::none);
  is_known_ = true;
  if (each_has_epoch_) return commit_offsets(std::move(offsets), deadline, finished);
  add_group(offsets, deadline, finished);
}

void TransactionManager::add_group(const TransactionOffsets& offsets, Instant deadline, const Done& done) {
  using Asked = wire::AddOffsetsToTxnRequest;
  using Told = wire::AddOffsetsToTxnResponse;
  ask<Asked, Told>(
      coordinator(), wire::kVersionLast, deadline,
      [this, group = offsets.group](Asked& request, wire::Arena& arena) {
        request.transactional_id = std::string_view(options_.id);
        request.producer_id = identity_.id.value();
        request.producer_epoch = identity_.epoch.value();
        request.group_id = arena.copy(group);
      },
      [](const Told& told) { return error_from_wire(told.error_code); },
      [this, offsets, deadline, done](ErrorCode error) {
        if (error != ErrorCode::none) return done(error);
        commit_offsets(offsets, deadline, done);
      });
}

void TransactionManager::commit_offsets(TransactionOffsets offsets, Instant deadline, Done done) {
  using Asked = wire::TxnOffsetCommitRequest;
  using Told = wire::TxnOffsetCommitResponse;
  const CoordinatorKey group = CoordinatorKey::of_group(offsets.group);
  ask<Asked, Told>(
      group, kCommitOffsets[each_has_epoch_ ? 1 : 0], deadline,
      [this, offsets = std::move(offsets)](Asked& request, wire::Arena& arena) {
        request.transactional_id = std::string_view(options_.id);
        request.producer_id = identity_.id.value();
        request.producer_epoch = identity_.epoch.value();
        request.group_id = arena.copy(offsets.group);
        if (offsets.who) {
          const ConsumerGroupMetadata who = offsets.who();
          request.member_id = arena.copy(who.member);
          request.generation_id_or_member_epoch = who.epoch;
          if (who.instance) request.group_instance_id = arena.copy(*who.instance);
        }
        request.topics = topics_to_commit<Asked::Topic, Asked::Partition>(offsets.offsets, arena);
      },
      [](const Told& told) {
        for (const auto& topic : told.topics) {
          for (const auto& one : topic.partitions) {
            if (one.error_code != 0) return error_from_wire(one.error_code);
          }
        }
        return ErrorCode::none;
      },
      std::move(done));
}

void TransactionManager::finish(bool commit, Instant deadline, Done done) {
  using Asked = wire::EndTxnRequest;
  using Told = wire::EndTxnResponse;
  const auto ended = [this, commit, deadline, done = std::move(done)](ErrorCode error) {
    if (error != ErrorCode::none) {
      if (is_fatal(error)) refusal_ = error;
      fail(error);
      return done(error);
    }
    partitions_.clear();
    wanted_.clear();
    is_known_ = false;
    failure_ = ErrorCode::none;
    if (commit || each_has_epoch_) return done(error);
    // A record of the aborted transaction may still be on its way. The new epoch keeps it out of the next one.
    find_identity(deadline, [this, done](ErrorCode why) {
      if (why != ErrorCode::none) refusal_ = why;
      done(why);
    });
  };
  if (!is_known_) return ended(ErrorCode::none);
  ask<Asked, Told>(
      coordinator(), kEnd[each_has_epoch_ ? 1 : 0], deadline,
      [this, commit](Asked& request, wire::Arena&) {
        request.transactional_id = std::string_view(options_.id);
        request.producer_id = identity_.id.value();
        request.producer_epoch = identity_.epoch.value();
        request.committed = commit;
      },
      [this](const Told& told) {
        const ErrorCode error = error_from_wire(told.error_code);
        if (error == ErrorCode::none && each_has_epoch_) {
          identity_ = {ProducerId(told.producer_id), ProducerEpoch(told.producer_epoch)};
        }
        return error;
      },
      ended);
}

}  // namespace ottla
