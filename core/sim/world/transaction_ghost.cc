// Late requests of a producer's former identities. All of them must be refused.
#include "core/sim/world/workloads/raw_transactional_producer.h"

namespace ottla::sim {
namespace {

constexpr uint32_t kZombieWriters = 1000;  // added to a producer's number as a writer, for records that came too late

}  // namespace

template <class Request, class Response>
void RawTransactionalProducer::send_late(const char* what, TransactionRequestFields words, wire::Version highest, bool may_succeed) {
  const std::string text = id_ + " as " + std::to_string(words.producer.producer.value()) + " of epoch " +
                           std::to_string(words.producer.epoch.value()) + " came too late with " + what;
  ClientTarget to = words.target<Request>();
  zombie_.client().admin().call<Request, Response>(
      Duration::from_s(10),
      [words = std::move(words)](Request& request, wire::Arena& arena, wire::Version) { words.fill(request, arena); },
      [this, text, may_succeed](ErrorCode error, const Response& response) {
        if (error != ErrorCode::none) return;  // the request or its answer was lost
        ++late_;
        const ErrorCode refusal = error_of(response);
        if (is_retriable(refusal)) zombie_.client().admin().look_again();
        if (refusal == ErrorCode::none && !may_succeed) invariants_.report_violation(text + ", and it was done");
      },
      highest, std::move(to));
  zombie_.changed();
}

void RawTransactionalProducer::send_zombie_request() {
  if (former_.empty()) return;
  const Identity& identity = former_[prng_.below(former_.size())];
  const TransactionVersions versions = transaction_versions(options_.v2);
  TransactionRequestFields words{.id = id_, .producer = identity.producer, .group = id_};
  words.partition = prng_.pick(std::span(options_.output));
  switch (prng_.below(5)) {
    case 0:
      return send_late<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse>(
          "AddPartitionsToTxn", std::move(words), kAddPartitionsOfClients);
    case 1:
      if (!options_.input) return;
      words.partition = *options_.input;
      words.offset = Offset(prng_.between(0, 1'000'000));
      return send_late<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>("TxnOffsetCommit", std::move(words),
                                                                                    versions.commit_offsets);
    case 2:
      // With v2 a repeated EndTxn gets the answer of the first, and ends nothing.
      words.commit = prng_.chance(1, 2);
      return send_late<wire::EndTxnRequest, wire::EndTxnResponse>("EndTxn", std::move(words), versions.end,
                                                                  options_.v2);
    default:
      words.batch = batch_of(identity, words.partition, 1 + prng_.below(3), kZombieWriters + options_.number,
                             [&](size_t, RecordNumber number) { transactions_.writes_too_late(number); });
      return send_late<wire::ProduceRequest, wire::ProduceResponse>("Produce", std::move(words), versions.produce);
  }
}

}  // namespace ottla::sim
