// A transactional producer that builds its own requests. It writes to several partitions, commits
// or aborts, crashes at any moment and starts again. A producer with an input partition reads it, writes one record for
// each record that it read, and commits its input offset in the same transaction.
//
// The guarantee for every producer: if it made no mistake, it never gets a fatal error. So it does all that a correct
// client may do. It begins the next transaction while markers of the last one are written, aborts an empty one, gives
// up waiting for a response and aborts, and bumps its epoch afterwards. Any fatal error then violates the invariant,
// unless the transaction had a short timeout, or the InitProducerId of a crashed process was served after its own.
//
// A second client sends zombie requests, with earlier producer ids and epochs. They are as plausible as possible, and
// the broker must reject them.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/replication/state_machine/coordinator_shard.h"
#include "core/sim/world/invariants/transaction_invariants.h"
#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/workloads/transaction_requests.h"

namespace ottla::sim {

class RawTransactionalProducer {
 public:
  struct Options {
    uint32_t number = 0;
    bool v2 = false;  // uses v2: a write adds its partition, and every transaction has an epoch of its own
    // The coordinator aborts a transaction that is open for longer. With `may_time_out` that can happen at any time.
    // Without it the timeout is so long that it never happens.
    Duration timeout = {};
    bool may_time_out = false;
    std::optional<TopicPartition> input = {};
    std::vector<TopicPartition> output = {};
  };
  static std::string transactional_id(uint32_t number) { return "transactions-" + std::to_string(number); }

  RawTransactionalProducer(World& world, Invariants& invariants, TransactionInvariants& transactions, Options options);

  // Requests that succeeded.
  [[nodiscard]] uint64_t operation_count() const { return operations_; }
  [[nodiscard]] uint64_t zombie_response_count() const {
    return zombie_responses_;
  }  // zombie requests that got a response
  [[nodiscard]] uint64_t empty_count() const { return empty_; }     // empty transactions that were aborted
  [[nodiscard]] uint64_t new_id_count() const { return new_ids_; }  // ends after which it had a new producer id
  // It begins no more transactions. It ends the open one, or crashes and leaves that to the timeout.
  void quiesce();
  [[nodiscard]] bool idle() const { return !process_ || (quiescing_ && ready_ && !transaction_); }

 private:
  // All that is needed to write as this producer would.
  struct Identity {
    ProducerIdAndEpoch producer;
    std::map<TopicPartition, Sequence> sequences = {};
  };
  struct Batch {
    TopicPartition partition;
    std::vector<std::optional<Offset>> inputs;  // for each record the input that it is made of, if any
  };
  using Callback = std::function<void()>;

  // Repeats a request until it succeeds or gets a fatal error; read(response) returns the response's error.
  // Responses to requests of an earlier process are ignored.
  template <class Request, class Response>
  void send_request(const char* what, const ClientTarget& to, std::function<void(Request&, wire::Arena&)> build,
                    std::function<ErrorCode(const Response&)> read, wire::Version highest, Callback then);
  template <class Request, class Response>
  void send_request(const char* what, TransactionRequestFields fields, wire::Version highest, Callback then,
                    std::function<void(const Response&)> inspect = nullptr);
  void on_late_response(const wire::InitProducerIdResponse& response);
  void on_late_response(const auto&) {}
  void on_fatal_error(const char* what, ErrorCode error);
  [[nodiscard]] TransactionRequestFields request_fields() const {
    return {.id = id_, .producer = identity_.producer, .group = id_};
  }

  void act();
  void poll();
  void start();
  void crash();
  void crash_and_restart_later();
  void find_coordinator(int8_t type, Callback then);
  void init_producer_id(std::optional<ProducerIdAndEpoch> known, Callback then);
  void adopt_identity(const ProducerIdAndEpoch& producer);
  void retire_last_identity();
  void fetch_input_offset();
  void ready();

  // --- The work within a transaction
  void begin();
  void send_next();
  void add_partition(const TopicPartition& partition, Callback then);
  void write(const Batch& batch);
  void commit_offset(Offset input_end);
  void end(bool commit);
  void ended(bool commit);
  void give_up();
  // A batch with `count` new records of `producer_number`, as that producer would send it next. written(index, number)
  // is called for each record.
  [[nodiscard]] std::string batch_of(const Identity& identity, const TopicPartition& partition, size_t count,
                                     uint32_t producer_number,
                                     const std::function<void(size_t, RecordNumber)>& written);

  // --- Zombie requests
  void send_zombie_request();
  template <class Request, class Response>
  void send_as_zombie(const char* what, TransactionRequestFields fields, wire::Version highest);

  World& world_;
  Invariants& invariants_;
  TransactionInvariants& transactions_;
  Options options_;
  std::string id_;
  Prng prng_;
  SimClient& client_;
  SimClient& zombie_;
  Fetcher* fetcher_ = nullptr;

  uint64_t process_count_ = 0;
  bool process_ = false;  // it runs, or is about to start
  bool ready_ = false;    // it knows its identity and its input offset
  bool quiescing_ = false;
  Identity identity_;
  ProducerIdAndEpoch of_crashed_process_{};  // the last one that such a process has got
  std::optional<Identity> last_identity_;    // its records may still be accepted
  std::deque<Identity> zombie_identities_;   // the broker must reject these
  Offset input_{0};                          // the offset that its group has committed
  std::deque<Offset> inputs_;                // read from there on, and not processed yet

  std::optional<TransactionNumber> transaction_;
  std::deque<Batch> batches_;  // still to be written
  std::optional<Offset> offset_to_commit_;
  std::set<TopicPartition> added_partitions_;
  bool group_added_ = false;
  bool transaction_started_ = false;  // the coordinator may have the transaction as open
  bool writing_ = false;              // a batch or an offset is in flight
  bool gave_up_ = false;              // a batch or an offset may still arrive after the abort

  uint64_t operations_ = 0;
  uint64_t zombie_responses_ = 0;
  uint64_t empty_ = 0;
  uint64_t new_ids_ = 0;
  PeriodicTask task_;
};

template <class Request, class Response>
void RawTransactionalProducer::send_request(const char* what, const ClientTarget& to,
                                            std::function<void(Request&, wire::Arena&)> build,
                                            std::function<ErrorCode(const Response&)> read, wire::Version highest,
                                            Callback then) {
  client_.call<Request, Response>(
      Duration::from_s(10), build,
      [=, this, process = process_count_](ErrorCode error, const Response& response) {
        if (process != process_count_) return error == ErrorCode::none ? on_late_response(response) : void();
        if (error == ErrorCode::none) error = read(response);
        if (error == ErrorCode::none) {
          ++operations_;
          return then();
        }
        if (!is_retriable(error)) return on_fatal_error(what, error);
        client_.client().admin().refresh_metadata();
        if (is_local(error) && prng_.chance(1, 4))
          return crash_and_restart_later();  // what cut the connection ended it too
        if (writing_ && prng_.chance(1, 4)) return give_up();
        world_.clock().after(Duration::from_ms(prng_.between(1, 20)), [=, this] {
          if (process == process_count_) send_request<Request, Response>(what, to, build, read, highest, then);
        });
      },
      highest, to);
}

template <class Request, class Response>
void RawTransactionalProducer::send_request(const char* what, TransactionRequestFields fields, wire::Version highest,
                                            Callback then, std::function<void(const Response&)> inspect) {
  ClientTarget to = fields.target<Request>();
  send_request<Request, Response>(
      what, std::move(to),
      [fields = std::move(fields)](Request& request, wire::Arena& arena) { fields.fill(request, arena); },
      [inspect = std::move(inspect)](const Response& response) {
        const ErrorCode error = error_of(response);
        if (error == ErrorCode::none && inspect) inspect(response);
        return error;
      },
      highest, std::move(then));
}

}  // namespace ottla::sim
