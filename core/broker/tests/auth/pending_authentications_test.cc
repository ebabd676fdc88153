#include "core/broker/connection/pending_authentications.h"

#include <gtest/gtest.h>

#include "core/foundation/model/limits/connections.h"

namespace ottla::pending_authentications_test {
namespace {

constexpr uint64_t kCapacity = limits::kPendingAuthenticationsMax;
const Instant kStart = Instant() + Duration::from_s(1);

TEST(PendingAuthentications, have_one_timeout_for_the_tls_handshake_and_for_sasl) {
  PendingAuthentications pending;
  pending.add(ConnectionId(1), "a", kStart);
  pending.add(ConnectionId(2), "a", kStart);
  pending.add(ConnectionId(1), "a", kStart + Duration::from_s(9));
  pending.erase(ConnectionId(2));
  EXPECT_EQ(pending.evict_one(kStart + Duration::from_s(9)), std::nullopt);
  EXPECT_EQ(pending.next_deadline(), kStart + Duration::from_s(10));
  EXPECT_EQ(pending.evict_one(kStart + Duration::from_s(10)), ConnectionId(1));
  EXPECT_EQ(pending.next_deadline(), Instant::never());
}

TEST(PendingAuthentications, evict_only_the_address_that_floods) {
  PendingAuthentications pending;
  for (uint64_t id = 0; id < kCapacity - 1; ++id) pending.add(ConnectionId(id), "flood", kStart);
  const ConnectionId slow(1'000'000);
  pending.add(slow, "other", kStart);
  EXPECT_EQ(pending.evict_one(kStart), std::nullopt);
  for (uint64_t more = 0; more < 3 * kCapacity; ++more) {
    pending.add(ConnectionId(kCapacity - 1 + more), "flood", kStart);
    ASSERT_EQ(pending.evict_one(kStart), ConnectionId(kCapacity / 2 + more));
    ASSERT_EQ(pending.evict_one(kStart), std::nullopt);
  }
}

TEST(PendingAuthentications, evict_from_the_middle_when_all_addresses_differ) {
  PendingAuthentications pending;
  for (uint64_t id = 0; id <= kCapacity; ++id) pending.add(ConnectionId(id), std::to_string(id), kStart);
  EXPECT_EQ(pending.evict_one(kStart), ConnectionId(kCapacity / 2));
}

}  // namespace
}  // namespace ottla::pending_authentications_test
