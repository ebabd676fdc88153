#include "core/broker/auth/pending_authentications.h"

#include <gtest/gtest.h>

#include "core/model/limits.h"

namespace ottla::pending_authentications_test {
namespace {

constexpr uint64_t kRoom = limits::kLoginsMax;
const Instant kStart = Instant() + Duration::from_s(1);

TEST(Lobby, counts_the_time_of_a_handshake_and_of_the_login_together) {
  Lobby lobby;
  lobby.enter(ConnectionId(1), "a", kStart);
  lobby.enter(ConnectionId(2), "a", kStart);
  lobby.enter(ConnectionId(1), "a", kStart + Duration::from_s(9));
  lobby.leave(ConnectionId(2));
  EXPECT_EQ(lobby.turn_one_away(kStart + Duration::from_s(9)), std::nullopt);
  EXPECT_EQ(lobby.next_deadline(), kStart + Duration::from_s(10));
  EXPECT_EQ(lobby.turn_one_away(kStart + Duration::from_s(10)), ConnectionId(1));
  EXPECT_EQ(lobby.next_deadline(), Instant::never());
}

TEST(Lobby, lets_a_flood_from_one_address_push_out_only_its_own) {
  Lobby lobby;
  for (uint64_t id = 0; id < kRoom - 1; ++id) lobby.enter(ConnectionId(id), "flood", kStart);
  const ConnectionId slow(1'000'000);
  lobby.enter(slow, "other", kStart);
  EXPECT_EQ(lobby.turn_one_away(kStart), std::nullopt);
  for (uint64_t more = 0; more < 3 * kRoom; ++more) {
    lobby.enter(ConnectionId(kRoom - 1 + more), "flood", kStart);
    ASSERT_EQ(lobby.turn_one_away(kStart), ConnectionId(kRoom / 2 + more));
    ASSERT_EQ(lobby.turn_one_away(kStart), std::nullopt);
  }
}

TEST(Lobby, makes_room_in_the_middle_when_all_addresses_differ) {
  Lobby lobby;
  for (uint64_t id = 0; id <= kRoom; ++id) lobby.enter(ConnectionId(id), std::to_string(id), kStart);
  EXPECT_EQ(lobby.turn_one_away(kStart), ConnectionId(kRoom / 2));
}

}  // namespace
}  // namespace ottla::pending_authentications_test
