// A broker with the share group "g", which reads one topic from its start, and the group's consumers.
//
//   ShareHost host;
//   host.append({.count = 10});
//   ShareMember worker(host, "m");
//   worker.fetch(4);                             // "0-3x1": offsets and delivery count
//   worker.acknowledge({{0, 3, {kAccept}}});     // "NONE"
#pragma once

#include <string>
#include <vector>

#include "core/broker/tests/coordinators/transactions_testing.h"
#include "core/protocol/wire/messages/78_share_fetch.h"
#include "core/protocol/wire/messages/90_describe_share_group_offsets.h"

namespace ottla::share_test {

inline constexpr int8_t kGap = 0, kAccept = 1, kRelease = 2, kReject = 3, kRenew = 4;

struct ShareHost : TransactionHost {
  explicit ShareHost(Settings node = {});

  void configure(const Settings& of_group);
  // A member subscribes and leaves, which creates the group's state. Later calls use this topic.
  void use_topic(const std::string& name);
  void append(const TestBatch& batch = {}, int32_t partition = 0);
  void delete_records(int64_t end);
  void reset_to(int64_t offset);
  const wire::DescribeShareGroupOffsetsResponse::Partition& progress();
  // The value of ottla_share_NAME.
  int64_t metric(const std::string& name);
  int64_t outcome(const std::string& name) { return metric("records_total{outcome=\"" + name + "\"}"); }

  std::string topic;
};

struct Ack {
  int64_t first;
  int64_t last;
  std::vector<int8_t> types;
};

// The calls return a response as text: its errors, and the acquired records. Partitions other than 0 are named.
struct ShareMember {
  ShareMember(ShareHost& broker, const char* id, const Principal& principal = Principal::anonymous());

  // Does not wait for records.
  std::string fetch(int32_t count, const std::vector<Ack>& acks = {});
  // Waits for up to ten minutes.
  void start_fetch(int32_t count, const std::vector<Ack>& acks = {}, int32_t min_bytes = 1);
  std::string fetched();  // "waits" if there is no response yet
  std::string acknowledge(const std::vector<Ack>& acks);
  std::string acknowledged();

  ShareHost& host;
  ConnectionId connection;
  TopicId topic;
  std::vector<int32_t> partitions{0};  // acknowledgements are for the first
  wire::Version version = 2;
  wire::ShareFetchRequest request;  // its ids, epoch and is_renew_ack serve both APIs
  BytesView records;                // of the last partition of the last response
};

// "OFFSET KEY=VALUE", and the headers.
std::vector<std::string> describe_records(BytesView batches);

}  // namespace ottla::share_test
