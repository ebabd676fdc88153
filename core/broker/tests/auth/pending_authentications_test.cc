#include "core/broker/auth/pending_authentications.h"

#include <gtest/gtest.h>

#include "core/model/limits.h"

namespace ottla::pending_authentications_test {
namespace {

constexpr uint64_t kCapacity = limits::kPendingAuthenticationsMax;
const Instant kStart = Instant() + Duration::from_s(1);

TEST(PendingAuthentications, counts_the_time_of_a_handshake_and_of_the_login_together) {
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

TEST(PendingAuthentications, lets_a_flood_from_one_address_push_out_only_its_own) {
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

TEST(PendingAuthentications, makes_room_in_the_middle_when_all_addresses_differ) {
  PendingAuthentications pending;
  for (uint64_t id = 0; id <= kCapacity; ++id) pending.add(ConnectionId(id), std::to_string(id), kStart);
  EXPECT_EQ(pending.evict_one(kStart), ConnectionId(kCapacity / 2));
}

}  // namespace
}  // namespace ottla::pending_authentications_test
