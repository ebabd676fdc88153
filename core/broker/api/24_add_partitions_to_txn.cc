// AddPartitionsToTxn, versions 0 to 5: adds partitions to a transaction. Up to version 3 producers send it, and all
// partitions are added or none. From version 4 on brokers send it for many transactions at once, to add partitions or
// to verify them.
#include "core/protocol/wire/messages/24_add_partitions_to_txn.h"

#include <algorithm>
#include <set>

#include "core/broker/api/handlers.h"
#include "core/broker/api/transaction_requests.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::api::add_partitions_to_txn {
namespace {

using Request = wire::AddPartitionsToTxnRequest;
using Response = wire::AddPartitionsToTxnResponse;

constexpr wire::Version kProducerFencedMinVersion = 2;
constexpr wire::Version kBrokerRequestMinVersion = 4;
constexpr wire::Version kAbortableErrorMinVersion = 5;

// A request up to version 3 carries a single transaction, which this function converts to the newer versions' format.
std::span<const Request::Transaction> transactions_of(RequestContext& context, const Request& request) {
  if (context.version() >= kBrokerRequestMinVersion) return {request.transactions.begin(), request.transactions.size()};
  const auto transactions = context.arena().array<Request::Transaction>(1);
  transactions[0].transactional_id = request.v3_and_below_transactional_id;
  transactions[0].producer_id = request.v3_and_below_producer_id;
  transactions[0].producer_epoch = request.v3_and_below_producer_epoch;
  transactions[0].topics = request.v3_and_below_topics;
  return transactions;
}

// The replies for all transactions of a request share this response. It is sent when the last reply is destroyed.
class SharedResponse {
 public:
  SharedResponse(RequestContextPtr context, std::span<const Request::Transaction> transactions)
      : context_(std::move(context)),
        results_(arena().array<Response::TransactionResult>(transactions.size())),
        topics_(transactions.size()) {
    for (size_t i = 0; i < results_.size(); ++i) {
      results_[i].transactional_id = transactions[i].transactional_id;
      const auto topics = arena().array<Response::TopicResult>(transactions[i].topics.size());
      for (size_t t = 0; t < topics.size(); ++t) {
        const auto& topic = transactions[i].topics[t];
        const auto partitions = arena().array<Response::PartitionResult>(topic.partitions.size());
        for (size_t p = 0; p < partitions.size(); ++p) partitions[p].partition_index = topic.partitions[p];
        topics[t].name = topic.name;
        topics[t].results_by_partition = partitions;
        topics_[i].push_back({topic.name.view(), partitions});
      }
      results_[i].topic_results = topics;
    }
  }
  ~SharedResponse() {
    Response response;
    if (context_->version() >= kBrokerRequestMinVersion) {
      response.results_by_transaction = results_;
    } else {
      response.results_by_topic_v3_and_below = results_[0].topic_results;
    }
    context_->respond(response);
  }
  SharedResponse(const SharedResponse&) = delete;
  SharedResponse& operator=(const SharedResponse&) = delete;

  // `errors_in` takes the name of a topic, and returns a function from a PartitionIndex to its error.
  template <class ErrorsIn>
  void set_errors(size_t transaction, ErrorsIn&& errors_in) {
    for (const Topic& topic : topics_[transaction]) {
      const auto error_of = errors_in(topic.name);
      for (Response::PartitionResult& partition : topic.partitions)
        partition.partition_error_code = wire_error(error_of(PartitionIndex(partition.partition_index)));
    }
  }
  void set_all_errors(size_t transaction, ErrorCode error) {
    set_errors(transaction, [=](std::string_view) { return [=](PartitionIndex) { return error; }; });
  }
  [[nodiscard]] std::string user() const { return context_->account_name(); }
  [[nodiscard]] std::string_view owner() const { return context_->principal().known_name(); }

 private:
  struct Topic {
    std::string_view name;
    std::span<Response::PartitionResult> partitions;
  };

  wire::Arena& arena() { return context_->arena(); }
  [[nodiscard]] int16_t wire_error(ErrorCode error) const {
    const bool newer = error == ErrorCode::transaction_abortable && context_->version() < kAbortableErrorMinVersion;
    return static_cast<int16_t>(newer ? ErrorCode::invalid_txn_state
                                      : error_for(*context_, error, kProducerFencedMinVersion));
  }

  RequestContextPtr context_;
  std::span<Response::TransactionResult> results_;
  // This holds one list of topics per transaction.
  std::vector<std::vector<Topic>> topics_;
};

class AddPartitionsReply final : public TransactionReply {
 public:
  AddPartitionsReply(Services& services, LogNumber log, std::shared_ptr<SharedResponse> shared, size_t transaction)
      : services_(services), log_(log), shared_(std::move(shared)), transaction_(transaction) {}
  void prepare(const TransactionResult& result) override { error_ = result.error; }
  void send() override {
    services_.partitions->confirmations.report_when_confirmed(
        log_, error_, [shared = shared_, transaction = transaction_](ErrorCode error) {
          shared->set_all_errors(transaction, error);
        });
  }
  void refuse(ErrorCode error) override { shared_->set_all_errors(transaction_, error); }
  [[nodiscard]] std::string user() const override { return shared_->user(); }
  [[nodiscard]] std::string_view owner() const override { return shared_->owner(); }

 private:
  Services& services_;
  const LogNumber log_;
  std::shared_ptr<SharedResponse> shared_;
  size_t transaction_;
  ErrorCode error_ = ErrorCode::none;
};

// A producer needs WRITE on its transactional id and on each topic. A broker needs CLUSTER_ACTION instead.
Permission permission_for(bool from_broker) {
  return from_broker ? Permission::on_cluster(AclOperation::cluster_action) : AclOperation::write;
}

// Returns a function that checks a partition of the topic, and yields operation_not_attempted for a valid one.
// Producers may not write to internal topics. Only coordinators do that.
auto check_topic(const RequestAuthorizer& auth, std::string_view name, bool from_broker) {
  const bool is_closed = from_broker ? is_protected_topic(name) : is_internal_topic(name);
  const TopicLookup topic = is_closed ? TopicLookup() : auth.find_topic(permission_for(from_broker), name);
  return [topic](PartitionIndex index) {
    if (!topic.allowed) return ErrorCode::topic_authorization_failed;
    const bool exists = topic.image != nullptr && topic.image->find(index) != nullptr;
    return exists ? ErrorCode::operation_not_attempted : ErrorCode::unknown_topic_or_partition;
  };
}

void act(Services& services, const RequestAuthorizer& auth, const Request::Transaction& transaction, bool from_broker,
         const std::shared_ptr<SharedResponse>& shared, size_t slot) {
  const auto access = auth.find_transaction(permission_for(from_broker), transaction.transactional_id.view());
  if (access.error == ErrorCode::transactional_id_authorization_failed)
    return shared->set_all_errors(slot, access.error);
  std::set<std::pair<std::string_view, PartitionIndex>> named;
  for (const auto& topic : transaction.topics) {
    const auto check = check_topic(auth.quiet(), topic.name.view(), from_broker);
    for (const int32_t index : topic.partitions) {
      if (check(PartitionIndex(index)) != ErrorCode::operation_not_attempted)
        return shared->set_errors(slot, [&](std::string_view name) { return check_topic(auth, name, from_broker); });
      named.emplace(topic.name.view(), index);
    }
  }
  if (access.error != ErrorCode::none) return shared->set_all_errors(slot, access.error);
  std::vector<TopicPartition> partitions;
  for (const auto& [topic, index] : named) partitions.push_back({std::string(topic), index});
  const ProducerIdAndEpoch producer{ProducerId(transaction.producer_id), ProducerEpoch(transaction.producer_epoch)};
  if (transaction.verify_only) {
    const auto on_verified = [shared, slot,
                              sorted = std::vector(named.begin(), named.end())](const TransactionCheckResult& result) {
      shared->set_errors(slot, [&](std::string_view name) {
        return [&, name](PartitionIndex index) {
          return result
              .errors[static_cast<size_t>(std::ranges::lower_bound(sorted, std::pair(name, index)) - sorted.begin())];
        };
      });
    };
    return services.transactions->checks.check_locally({.id = std::string(transaction.transactional_id.view()),
                                                        .producer = producer,
                                                        .partitions = std::move(partitions)},
                                                       on_verified);
  }
  access.coordinator->add_partitions(transaction.transactional_id.view(), producer, partitions,
                                     from_broker ? kTransactionsV2 : int16_t{0},
                                     std::make_unique<AddPartitionsReply>(services, access.log, shared, slot));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AddPartitionsToTxnRequest& request) {
  const bool from_broker = context->version() >= kBrokerRequestMinVersion;
  const RequestAuthorizer auth(services, *context);
  // Brokers send many transactions at once, on behalf of their producers.
  if (from_broker && !auth.cluster(AclOperation::cluster_action))
    return context->respond_with_error<Response>(ErrorCode::cluster_authorization_failed);
  const auto transactions = transactions_of(*context, request);
  const bool loading = std::ranges::any_of(transactions, [&](const Request::Transaction& transaction) {
    return auth.quiet().find_transaction(permission_for(from_broker), transaction.transactional_id.view()).loading;
  });
  if (loading && context->may_retry())
    return wait_until_loaded(services, services.transactions->coordinators->shards(), std::move(context), request,
                             &handle);
  const auto shared = std::make_shared<SharedResponse>(std::move(context), transactions);
  // A request may change each transaction only once, because every change logs the transaction's whole partition list.
  std::set<std::string_view> changed;
  for (size_t i = 0; i < transactions.size(); ++i) {
    if (transactions[i].verify_only || changed.insert(transactions[i].transactional_id.view()).second) {
      act(services, auth, transactions[i], from_broker, shared, i);
    } else {
      shared->set_all_errors(i, ErrorCode::invalid_request);
    }
  }
}

}  // namespace ottla::api::add_partitions_to_txn
