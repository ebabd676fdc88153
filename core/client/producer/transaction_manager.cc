#include "core/client/producer/transaction_manager.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/client/partitions_by_topic.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/24_add_partitions_to_txn.h"
#include "core/protocol/wire/messages/25_add_offsets_to_txn.h"
#include "core/protocol/wire/messages/26_end_txn.h"
#include "core/protocol/wire/messages/28_txn_offset_commit.h"

namespace ottla {
namespace {

constexpr Duration kRequestTimeout = Duration::from_s(10);
constexpr Duration kConcurrentBackoffMin = Duration::from_ms(1);

// For each request, the highest version for transactions v1, and for v2.
constexpr wire::Version kProduceMaxVersions[] = {11, wire::kVersionLast};
constexpr wire::Version kTxnOffsetCommitMaxVersions[] = {4, 5};
constexpr wire::Version kEndTxnMaxVersions[] = {4, 5};
constexpr wire::Version kAddPartitionsMaxVersion = 3;  // only brokers use later ones

// Most retriable errors can follow the write of the decision to the coordinator's log, and so can an unknown one.
bool precedes_commit(ErrorCode error) {
  if (error == ErrorCode::concurrent_transactions || error == ErrorCode::coordinator_load_in_progress) return true;
  return error != ErrorCode::none && error != ErrorCode::unknown_server_error && !is_retriable(error);
}

}  // namespace

TransactionManager::TransactionManager(ClientNetwork& network, ClientAdmin& admin, Options options)
    : network_(network), admin_(admin), options_(std::move(options)) {
  init_producer_id(Instant::never(), [this](ErrorCode error) { fatal_error_ = error; });
}

wire::Version TransactionManager::produce_version() const { return kProduceMaxVersions[is_v2_ ? 1 : 0]; }

template <class Request, class Response>
void TransactionManager::send(const ClientTarget& to, wire::Version highest, Instant deadline,
                              std::function<void(Request&, wire::Arena&)> fill,
                              std::function<ErrorCode(const Response&)> read, Done done, Duration last_backoff) {
  ++pending_responses_;
  admin_.call<Request, Response>(
      kRequestTimeout, [fill](Request& request, wire::Arena& arena, wire::Version) { fill(request, arena); },
      [=, this](ErrorCode error, const Response& response) {
        --pending_responses_;
        if (error == ErrorCode::none) error = read(response);
        // The member learns its new epoch with its next heartbeat.
        if (!is_retriable(error) && error != ErrorCode::stale_member_epoch) return done(error);
        Duration backoff = options_.retry_backoff;
        if (error == ErrorCode::concurrent_transactions && !std::is_same_v<Request, wire::InitProducerIdRequest>) {
          // The coordinator still writes the markers of this producer's last transaction, in about one round trip.
          backoff = std::min(backoff, std::max(kConcurrentBackoffMin, last_backoff + last_backoff));
        } else {
          admin_.refresh_metadata();
        }
        if (network_.now() + backoff >= deadline) return done(ErrorCode::timed_out);
        ++pending_responses_;
        retries_.push_back({network_.now() + backoff, [=, this] {
                              --pending_responses_;
                              send<Request, Response>(to, highest, deadline, fill, read, done, backoff);
                            }});
      },
      highest, to);
}

void TransactionManager::tick() {
  std::vector<Retry> due;
  const auto is_due = [&](const Retry& retry) { return retry.at <= network_.now(); };
  std::ranges::copy_if(retries_, std::back_inserter(due), is_due);
  std::erase_if(retries_, is_due);
  for (const Retry& retry : due) retry.run();
  if (!pending_partitions_.empty() && !is_adding_ && identity_.id != kNoProducer) add_partitions();
}

Instant TransactionManager::next_deadline() const {
  Instant next = Instant::never();
  for (const Retry& retry : retries_) next = std::min(next, retry.at);
  return next;
}

// A producer that has an id keeps it and gets a bumped epoch, unless a newer producer has fenced it.
void TransactionManager::init_producer_id(Instant deadline, Done done) {
  using Request = wire::InitProducerIdRequest;
  using Response = wire::InitProducerIdResponse;
  const ProducerIdentity before = std::exchange(identity_, ProducerIdentity());
  send<Request, Response>(
      coordinator(), 5, deadline,
      [this, before](Request& request, wire::Arena&) {
        request.transactional_id = std::string_view(options_.id);
        request.transaction_timeout_ms = static_cast<int32_t>(options_.timeout.ms());
        request.producer_id = before.id.value();
        request.producer_epoch = before.epoch.value();
      },
      [this](const Response& response) {
        const ErrorCode error = error_from_wire(response.error_code);
        if (error == ErrorCode::none) {
          identity_ = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
          is_v2_ = network_.finalized("transaction.version") >= 2;
        }
        return error;
      },
      std::move(done));
}

// --- The open transaction

void TransactionManager::fail(ErrorCode error) {
  if (abortable_error_ == ErrorCode::none) abortable_error_ = error;
}

bool TransactionManager::ensure_partition_added(const TopicPartition& partition) {
  if (abortable_error_ != ErrorCode::none) return false;
  if (is_v2_) {
    is_started_ = true;
    return true;
  }
  if (partitions_.contains(partition)) return true;
  pending_partitions_.insert(partition);
  return false;
}

void TransactionManager::add_partitions() {
  using Request = wire::AddPartitionsToTxnRequest;
  using Response = wire::AddPartitionsToTxnResponse;
  is_adding_ = is_started_ = true;
  const std::set<TopicPartition> added = std::exchange(pending_partitions_, {});
  send<Request, Response>(
      coordinator(), kAddPartitionsMaxVersion, network_.now() + options_.timeout,
      [this, added](Request& request, wire::Arena& arena) {
        request.v3_and_below_transactional_id = std::string_view(options_.id);
        request.v3_and_below_producer_id = identity_.id.value();
        request.v3_and_below_producer_epoch = identity_.epoch.value();
        const auto topics = arena.array<Request::Topic>(added.size());
        size_t count = 0;
        for_each_topic(added, [&](const std::string& name, auto first, auto last) {
          topics[count].name = arena.copy(name);
          topics[count++].partitions = partition_numbers(first, last, arena);
        });
        request.v3_and_below_topics = topics.first(count);
      },
      [](const Response& response) {
        // An error about one partition stands for all: nothing of the request was done then.
        for (const auto& topic : response.results_by_topic_v3_and_below) {
          for (const auto& result : topic.results_by_partition) {
            const ErrorCode error = error_from_wire(result.partition_error_code);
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
    send_end_txn(commit, deadline, done);
  };
  if (!commit || offsets.offsets.empty()) return finished(ErrorCode::none);
  is_started_ = true;
  if (is_v2_) return commit_offsets(std::move(offsets), deadline, finished);
  add_offsets_to_txn(offsets, deadline, finished);
}

void TransactionManager::add_offsets_to_txn(const TransactionOffsets& offsets, Instant deadline, const Done& done) {
  using Request = wire::AddOffsetsToTxnRequest;
  using Response = wire::AddOffsetsToTxnResponse;
  send<Request, Response>(
      coordinator(), wire::kVersionLast, deadline,
      [this, group = offsets.group](Request& request, wire::Arena& arena) {
        request.transactional_id = std::string_view(options_.id);
        request.producer_id = identity_.id.value();
        request.producer_epoch = identity_.epoch.value();
        request.group_id = arena.copy(group);
      },
      [](const Response& response) { return error_from_wire(response.error_code); },
      [this, offsets, deadline, done](ErrorCode error) {
        if (error != ErrorCode::none) return done(error);
        commit_offsets(offsets, deadline, done);
      });
}

void TransactionManager::commit_offsets(TransactionOffsets offsets, Instant deadline, Done done) {
  using Request = wire::TxnOffsetCommitRequest;
  using Response = wire::TxnOffsetCommitResponse;
  const CoordinatorKey group = CoordinatorKey::of_group(offsets.group);
  send<Request, Response>(
      group, kTxnOffsetCommitMaxVersions[is_v2_ ? 1 : 0], deadline,
      [this, offsets = std::move(offsets)](Request& request, wire::Arena& arena) {
        request.transactional_id = std::string_view(options_.id);
        request.producer_id = identity_.id.value();
        request.producer_epoch = identity_.epoch.value();
        request.group_id = arena.copy(offsets.group);
        if (offsets.group_metadata) {
          const ConsumerGroupMetadata member = offsets.group_metadata();
          request.member_id = arena.copy(member.member);
          request.generation_id_or_member_epoch = member.epoch;
          if (member.instance) request.group_instance_id = arena.copy(*member.instance);
        }
        request.topics = topics_to_commit<Request::Topic, Request::Partition>(offsets.offsets, arena);
      },
      [](const Response& response) {
        for (const auto& topic : response.topics) {
          for (const auto& result : topic.partitions) {
            if (result.error_code != 0) return error_from_wire(result.error_code);
          }
        }
        return ErrorCode::none;
      },
      std::move(done));
}

void TransactionManager::send_end_txn(bool commit, Instant deadline, Done done) {
  using Request = wire::EndTxnRequest;
  using Response = wire::EndTxnResponse;
  const auto ended = [this, commit, deadline, done = std::move(done)](ErrorCode error) {
    if (error != ErrorCode::none) {
      if (is_fatal(error)) fatal_error_ = error;
      fail(error);
      return done(error);
    }
    partitions_.clear();
    pending_partitions_.clear();
    is_started_ = false;
    unrefused_commit_count_ = 0;
    abortable_error_ = ErrorCode::none;
    if (commit || is_v2_) return done(error);
    // A record of the aborted transaction may still be in flight. The new epoch keeps it out of the next one.
    init_producer_id(deadline, [this, done](ErrorCode why) {
      if (why != ErrorCode::none) fatal_error_ = why;
      done(why);
    });
  };
  if (!is_started_) return ended(ErrorCode::none);
  send<Request, Response>(
      coordinator(), kEndTxnMaxVersions[is_v2_ ? 1 : 0], deadline,
      [this, commit](Request& request, wire::Arena&) {
        request.transactional_id = std::string_view(options_.id);
        request.producer_id = identity_.id.value();
        request.producer_epoch = identity_.epoch.value();
        request.committed = commit;
        if (commit) ++unrefused_commit_count_;
      },
      [this, commit](const Response& response) {
        const ErrorCode error = error_from_wire(response.error_code);
        if (commit && precedes_commit(error)) --unrefused_commit_count_;
        if (error == ErrorCode::none && is_v2_) {
          identity_ = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
        }
        return error;
      },
      ended);
}

}  // namespace ottla
