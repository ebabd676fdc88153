// A Produce request on its way to its answer: each of its partitions goes through the stages below, and the request is
// answered when all are done. A partition may wait for its log, for the transaction's coordinator, for a job that
// checks its batch, and for the disk or the in-sync set.
//
//   00_produce.cc            the way of a batch: checked, appended, committed
//   produce_transactions.cc  the question to the transaction's coordinator
//   produce_waiting.cc       how the request is parked and goes on
//   produce_answer.cc        what the client is told
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "core/broker/produce/batch_validator.h"
#include "core/broker/parking.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/services.h"
#include "core/broker/coordinators/transaction_check.h"
#include "core/replica/replica.h"
#include "core/wire/messages/00_produce.h"

namespace ottla {

class ProduceWork {
 public:
  static constexpr int16_t kAcksAll = -1;

  ProduceWork(Services& services, RequestPtr request, const wire::ProduceRequest& asked);

  // Goes on as far as it can; true when the request is answered. With a log, only that log's partitions are looked at.
  bool advance();
  bool advance(LogNumber log);
  // Parks the request until there is more to do.
  static void wait(ProduceWork&& work);
  // Answers now, with `error` for each partition that is not done.
  void give_up(ErrorCode error);
  // Takes the results of the job that checked the large batches.
  void take_checked(std::span<const Result<LeaderAppend, BatchProblem>> results);
  // Whether the request has to be parked anew: because a job must start, or because the coordinator was asked and its
  // answer has no parked request to go to yet. Never while a job runs.
  [[nodiscard]] bool must_park_anew() const {
    return !has(Stage::in_job) && (has(Stage::for_job) || (check_ != nullptr && !check_->waiting.has_value()));
  }

 private:
  enum class Stage : uint8_t {
    to_append,  // its log may still be loading
    to_check,   // the transaction's coordinator has to agree first
    in_check,   // the coordinator was asked
    for_job,    // the batch is too large to be checked on the loop
    in_job,
    to_commit,  // appended, and not as safe yet as `acks` asks
    done,
  };
  static constexpr size_t kStageCount = 7;
  static constexpr int64_t kNoOffset = -1;
  static constexpr wire::Version kZstdSince = 7;
  static constexpr wire::Version kTopicIdsSince = 13;

  // One partition of the request. Lies in the request's arena.
  struct Part {
    const wire::ProduceRequest::Partition* asked = nullptr;
    wire::ProduceResponse::Partition* answer = nullptr;
    uint32_t topic = 0;  // index into the topics of the request and of the answer
    Stage stage = Stage::to_append;
    LogNumber log{0};
    VerificationGuard guard{0};          // of a transaction that begins here
    bool checked = false;                // the coordinator has agreed
    bool unchecked = false;              // the coordinator need not be asked
    LeaderEpoch epoch = kNoLeaderEpoch;  // in which the batch was appended
    Offset end{0};                       // after its last record; 0: not appended
  };
  struct Watched {
    LogNumber log{0};
    uint32_t part = 0;
    friend auto operator<=>(const Watched&, const Watched&) = default;
  };
  // The question to the coordinator. Its answer finds nothing here when the request has gone meanwhile.
  struct Check {
    std::optional<TransactionCheckResult> verdict;  // on the parts in_check, in their order
    std::optional<ParkedId> waiting;
  };

  [[nodiscard]] FoundTopic find_topic(const Rights& rights, Right right, const Part& part) const;
  [[nodiscard]] FoundTopic find_again(const Part& part) const;
  [[nodiscard]] ErrorCode why_not_here(const FoundTopic& topic, ErrorCode error) const;
  [[nodiscard]] size_t count(Stage stage) const { return counts_[static_cast<size_t>(stage)]; }
  [[nodiscard]] bool has(Stage stage) const { return count(stage) > 0; }
  void enter(Part& part, Stage stage) {
    --counts_[static_cast<size_t>(part.stage)];
    ++counts_[static_cast<size_t>(stage)];
    part.stage = stage;
  }

  // 00_produce.cc
  bool finish();
  void append(Part& part);
  void append(Part& part, Replica& replica, const TopicImage& topic, LeaderAppend batch);
  void look_at_ends(Part& part);
  [[nodiscard]] static bool committed(int16_t acks, const Replica& replica, Offset end);

  // produce_transactions.cc
  bool may_begin(Part& part, Replica& replica);
  void ask_coordinator();
  void take_checks();
  void refuse_checked(Part& part, ErrorCode error);
  void drop_guard(const Part& part);

  // produce_waiting.cc
  std::vector<BatchToTake> take_batches_for_job();
  std::span<const LogNumber> watch_logs();

  // produce_answer.cc
  void fail(Part& part, ErrorCode error, std::string_view sentence = {});
  void fail(Part& part, const BatchProblem& problem);
  void note_refused(const Part& part, ErrorCode why);
  void answer();
  void add_leader_hints();

  Services* services_;
  RequestPtr request_;
  const wire::ProduceRequest* asked_;
  std::span<wire::ProduceResponse::Topic> topics_;
  std::span<Part> parts_;
  std::array<size_t, kStageCount> counts_{};  // of parts, by stage
  std::span<Watched> watched_;                // while parked: which part waits for which log, ordered by log
  wire::ProduceResponse response_;
  std::shared_ptr<Check> check_;  // while the coordinator is asked
  size_t record_errors_ = 0;      // listed so far, of all partitions
  bool failed_ = false;
};

}  // namespace ottla
