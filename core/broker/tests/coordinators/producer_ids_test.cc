// InitProducerId without a transactional id, on a whole broker.
#include <gtest/gtest.h>

#include <set>
#include <vector>

#include "core/broker/tests/broker_testing.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"

namespace ottla::producer_ids_test {
namespace {

class InitProducerId : public testing::Test {
 protected:
  BrokerHost host;
  ConnectionId client = host.connect();
};

// A thousand programs that start together must not use up a thousand blocks.
TEST_F(InitProducerId, gives_ids_of_one_block_to_concurrent_producers) {
  std::vector<ConnectionId> clients;
  for (int i = 0; i < 1200; ++i) clients.push_back(host.connect());
  for (const ConnectionId id : clients) {
    host.send(id, wire::InitProducerIdRequest{.transactional_id = wire::null}, 4);
  }
  host.settle();
  std::set<int64_t> ids;
  for (const ConnectionId id : clients) {
    const auto& response = host.receive<wire::InitProducerIdResponse>(id);
    EXPECT_EQ(response.error_code, 0);
    ids.insert(response.producer_id);
  }
  EXPECT_EQ(ids.size(), clients.size());
  EXPECT_EQ(host.broker().image()->next_producer_id(), ProducerId(*ids.begin() + 2 * limits::kProducerIdBlockSize));
}

TEST_F(InitProducerId, never_gives_an_id_twice_even_after_a_restart) {
  std::vector<int64_t> ids;
  for (int restart = 0; restart < 3; ++restart) {
    for (int i = 0; i < 3; ++i) {
      ids.push_back(host.call<wire::InitProducerIdResponse>(
                            client, wire::InitProducerIdRequest{.transactional_id = wire::null}, 4)
                        .producer_id);
    }
    if (restart == 0) host.stop();
    if (restart == 1) host.cut_power();
    if (restart < 2) {
      host.start();
      client = host.connect();
    }
  }
  for (size_t i = 1; i < ids.size(); ++i) EXPECT_GT(ids[i], ids[i - 1]);
  const auto& refused =
      host.call<wire::InitProducerIdResponse>(client, wire::InitProducerIdRequest{.transactional_id = "x"}, 4);
  EXPECT_EQ(refused.error_code, static_cast<int16_t>(ErrorCode::not_coordinator));
}

}  // namespace
}  // namespace ottla::producer_ids_test
