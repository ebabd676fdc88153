// A broker whose clients write in transactions, one request at a time (broker_testing.h). There are topics "a" and "b";
// each topic has one partition, __consumer_offsets included.
//
//   TransactionHost host;
//   const ProducerIdAndEpoch producer = host.init("id");
//   host.add("id", producer, "a");
//   host.produce("a", producer, 0);
//   host.end("id", producer, true);
//   host.read("a", true);
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/broker/tests/broker_testing.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

struct TransactionHost : BrokerHost {
  explicit TransactionHost(Settings settings = {}, std::optional<std::vector<BrokerId>> voters = std::nullopt);
  // Starts the broker again after a stop or a power loss, and connects anew.
  void start_again();

  // Each call sends a request and returns its result. Calls that return a code return errors, and the others fail the
  // test.
  ErrorCode init(const std::string& id, ProducerIdAndEpoch& producer, int32_t timeout_ms = 60'000);
  ProducerIdAndEpoch init(const std::string& id);
  ErrorCode add(const std::string& id, const ProducerIdAndEpoch& producer, const std::string& topic,
                const std::vector<int32_t>& indexes = {0});
  ErrorCode add_offsets(const std::string& id, const ProducerIdAndEpoch& producer, const std::string& group);
  // From version 5 on `producer` gets the id and epoch for the next transaction.
  ErrorCode end(const std::string& id, ProducerIdAndEpoch& producer, bool commit, wire::Version version = 4);
  struct Produced {
    std::string topic;
    ProducerIdAndEpoch producer;
    int32_t sequence = 0;
    std::string value = "value";
    std::string id = "id";
    wire::Version version = 11;
  };
  ErrorCode produce(const Produced& what);
  struct MarkerSpec {
    std::string topic;
    ProducerIdAndEpoch producer;
    bool commit = true;
    int32_t coordinator_epoch = 0;
    int8_t transaction_version = 0;
  };
  void send_marker(const MarkerSpec& what);
  ErrorCode mark(const MarkerSpec& what);
  // The values of a topic. With `committed` the records of aborted transactions are left out, as clients do.
  std::vector<std::string> read(const std::string& topic, bool committed);
  const wire::FetchResponse::Partition& fetch(const std::string& topic, bool committed, int64_t from = 0);

  ErrorCode commit_offset(const std::string& group, const ProducerIdAndEpoch& producer, int64_t offset,
                          wire::Version version = 3, const std::string& id = "id");
  static constexpr int64_t kUnstable = -2;
  // The committed offset for topic "a", kUnstable while a transaction may change it, or nothing.
  std::optional<int64_t> offset_of(const std::string& group, bool require_stable = true);

  // Like call(), but lets a moment pass if the broker waits for one.
  template <wire::WireMessage R, wire::WireMessage M>
  const R& call_and_wait(const M& request, wire::Version version) {
    send(client, request, version);
    settle();
    for (int i = 0; i < 1000 && !has_response(client); ++i) pass(Duration::from_ms(1));
    return receive<R>(client);
  }

  ConnectionId client{0};
};

}  // namespace ottla
