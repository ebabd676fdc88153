// The coordinator of one group, for FakeBroker. It speaks the classic protocol and, if the test says so, the one of
// KIP-848. It never times a member out; fence()
// does that.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/wire/frame.h"

namespace ottla::client_testing {

class FakeGroup {
 public:
  struct Topic {
    std::string name;
    TopicId id;
    int32_t partition_count = 0;
  };

  [[nodiscard]] std::vector<int16_t> apis() const;
  // The response, or nothing: the coordinator holds the request, and the caller tries again. `topics` are all that
  // exist.
  std::optional<Bytes> handle(const wire::RequestHeader& header, BytesView body, const std::vector<Topic>& topics);
  // Removes a member, as if its session had timed out.
  void fence(size_t index);

  bool serves_heartbeats = true;
  std::optional<std::string> held_instance;  // by a member of another client, in the consumer protocol
  int32_t heartbeat_interval_ms = 20;
  std::map<TopicPartition, Offset> committed;
  std::map<TopicPartition, LeaderEpoch> committed_epochs;
  std::vector<TopicPartition> commits;  // in their order
  uint64_t joins = 0;                   // successful JoinGroup responses
  uint64_t heartbeats = 0;              // of the consumer protocol
  [[nodiscard]] size_t member_count() const { return members_.size(); }
  [[nodiscard]] const std::string& assignor() const { return assignor_; }

 private:
  struct Member {
    std::string id;
    // The classic protocol.
    std::vector<std::pair<std::string, std::string>> protocols{};
    bool joining = false;
    bool joined = false;
    std::string assigned{};
    // The consumer protocol.
    int32_t epoch = 0;
    std::map<TopicId, std::vector<int32_t>> owned{};
  };
  Member* find(std::string_view id);

  std::optional<Bytes> join(const wire::RequestHeader& header, BytesView body);
  std::optional<Bytes> sync(const wire::RequestHeader& header, BytesView body);
  Bytes heartbeat(const wire::RequestHeader& header, BytesView body);
  Bytes leave(const wire::RequestHeader& header, BytesView body);
  Bytes consumer_heartbeat(const wire::RequestHeader& header, BytesView body, const std::vector<Topic>& topics);
  [[nodiscard]] Bytes describe(const wire::RequestHeader& header) const;
  Bytes commit(const wire::RequestHeader& header, BytesView body);
  Bytes fetch_offsets(const wire::RequestHeader& header, BytesView body);

  std::vector<Member> members_;
  std::string assignor_;
  int32_t generation_ = 0;
  bool preparing_ = false;
  bool completing_ = false;
  int next_id_ = 1;
};

}  // namespace ottla::client_testing
