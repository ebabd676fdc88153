// A group coordinator over a log in memory, and requests to it.
//
//   GroupFixture fixture;                          // topics kTopicA and kTopicB, with four partitions each
//   auto joined = fixture.join_new({});            // the response waits
//   fixture.pass(Duration::from_s(3));
//   joined->read<wire::JoinGroupResponse>();
//
// Requests and responses are encoded and decoded on their way, as between a client and a broker.
#pragma once

#include <gtest/gtest.h>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/coordinators/group/group_coordinator.h"
#include "core/metadata/tests/image_testing.h"
#include "core/replication/state_machine/tests/coordinator_fixture_testing.h"
#include "core/sim/seeded_entropy.h"

namespace ottla::group_testing {

inline const std::string kTopicA = metadata_testing::topic_name(0);
inline const std::string kTopicB = metadata_testing::topic_name(1);

// One request and its response. The test and the coordinator's reply share it.
struct Exchange {
  wire::Version version = 0;
  std::optional<std::string> denied_topic;
  int response_count = 0;
  std::optional<ErrorCode> refused;  // by the runtime, instead of the response that was prepared
  Bytes body;
  wire::Arena request_arena;
  std::span<uint8_t> frame;  // in `request_arena`; overwritten when the reply is destroyed
  wire::Arena response_arena;

  [[nodiscard]] bool has_response() const { return response_count > 0; }
  template <wire::WireMessage M>
  M read() {
    EXPECT_EQ(response_count, 1);
    M response;
    OTTLA_ASSERT(wire::decode(body.view(), version, response_arena, response).ok());
    return response;
  }
};
using ExchangePtr = std::shared_ptr<Exchange>;

struct JoinParams {
  std::string group = "g";
  std::string member = "";
  std::optional<std::string> instance = {};
  std::vector<std::pair<std::string, std::string>> protocols = {{"range", "r"}};
  std::string type = "consumer";
  wire::Version version = 9;
  int32_t session_ms = 10'000;
  int32_t rebalance_ms = 60'000;
};

// A heartbeat of the consumer protocol. Fields without a value are null in the request.
struct ConsumerHeartbeat {
  std::string group = "g";
  std::string member = "";
  int32_t epoch = 0;
  std::optional<std::string> instance = {};
  std::optional<std::vector<std::string>> topics = {};
  std::optional<Partitions> owned = {};
  std::optional<std::string> assignor = {};
  std::optional<std::string> pattern = {};
};

// A member in a generation.
struct Member {
  std::string group = "g";
  std::string id;
  int32_t generation = -1;
  std::optional<std::string> instance = {};
};

class GroupFixture final : public coordinator_testing::CoordinatorFixture {
 public:
  explicit GroupFixture(uint64_t seed = 1);

  GroupCoordinator& groups() { return static_cast<GroupCoordinator&>(shard()); }
  // The topics of the cluster become those of the image.
  void set_image(ImagePtr image);
  // Commits everything. Then, for each batch, compares the state of a coordinator that has read the log up to there
  // with the state that the running one had at that point.
  void expect_replay_matches_at_every_batch();

  ExchangePtr join(const JoinParams& params);
  // Gets a member id with member_id_required first, then joins with it.
  ExchangePtr join_new(JoinParams params);
  ExchangePtr sync(const Member& member, const std::vector<std::pair<std::string, std::string>>& assignments = {});
  ErrorCode heartbeat(const Member& member);
  ExchangePtr consumer_heartbeat(const ConsumerHeartbeat& fields);
  ExchangePtr leave(const std::string& group,
                    const std::vector<std::pair<std::string, std::optional<std::string>>>& members);
  ExchangePtr commit_offset(const Member& member, const std::string& topic, int32_t partition, int64_t offset,
                            wire::Version version = 9, const std::string& metadata = "");
  ExchangePtr commit_in_transaction(int64_t producer, const Member& member, const std::string& topic, int32_t partition,
                                    int64_t offset);
  void end_transaction(int64_t producer, bool commits);
  // Commits with and without a transaction. Both must be accepted, or both be refused because of the member epoch.
  bool accepts_commits(const Member& member, const std::string& topic, int32_t partition);
  // Nothing: no offset is committed. kUnstable: an open transaction may change it.
  static constexpr int64_t kUnstable = -2;
  std::optional<int64_t> fetch_offset(const std::string& group, const std::string& topic, int32_t partition,
                                      bool require_stable = false);
  ExchangePtr delete_offset(const std::string& group, const std::string& topic, int32_t partition);
  ErrorCode delete_group(const std::string& group);
  static ReplyPtr plain_reply(const ExchangePtr& exchange);  // for operations that prepare no response
  std::string state_of(const std::string& group);

  // A stable group with that many members. The first one in the result is the leader.
  std::vector<Member> stable_group(size_t count, const JoinParams& params = {});

  sim::SeededEntropy entropy;
  GroupContext context;
  std::optional<std::string> denied_topic;  // to the members of the consumer protocol

 private:
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override;
  std::string dump() override { return groups().hard_state().dump(); }
};

// The bytes of a subscription as "consumer" members send them.
std::string subscription_to(const std::vector<std::string>& topics);
std::string subscription_to(const std::vector<std::string>& topics, const Partitions& owned,
                            const MetadataImage& image);
ErrorCode error_of(const ExchangePtr& exchange);  // of a JoinGroup or a SyncGroup
// The member that a JoinGroup made.
Member member_of(const JoinParams& params, const ExchangePtr& joined);

}  // namespace ottla::group_testing
