// Random histories of classic groups.
#include <gtest/gtest.h>

#include "core/coordinators/group/tests/group_testing.h"

namespace ottla::group_testing {
namespace {

// Members join, leave, time out and rejoin, and the coordinator fails over. Every request gets one response, and at
// every batch a replay of the log gives exactly the coordinator's state.
TEST(ClassicGroup, random_histories_leave_a_log_whose_replay_gives_the_same_state) {
  int stable_seen = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    GroupFixture fixture(seed);
    fixture.context.settings.offset_retention = Duration::from_s(60);
    fixture.context.settings.offset_check_interval = Duration::from_s(5);
    std::vector<Member> members;
    std::vector<ExchangePtr> exchanges;
    struct Waiting {
      JoinParams params;
      ExchangePtr exchange;
    };
    std::vector<Waiting> joining;
    for (int step = 0; step < 150; ++step) {
      const std::string group = prng.chance(4, 5) ? "g" : "h";
      switch (prng.below(12)) {
        case 0:
        case 1: {
          JoinParams params{
              .group = group, .protocols = {{"range", subscription_to({kTopicA})}}, .rebalance_ms = 20'000};
          if (prng.chance(1, 3)) params.instance = "i" + std::to_string(prng.below(3));
          ExchangePtr exchange = fixture.join(params);
          if (!params.instance && error_of(exchange) == ErrorCode::member_id_required) {
            params.member = std::string(exchange->read<wire::JoinGroupResponse>().member_id.view());
            exchange = fixture.join(params);
          }
          joining.push_back({params, exchange});
          exchanges.push_back(exchange);
          break;
        }
        case 2:
        case 3: {
          if (members.empty()) break;
          const Member& member = prng.pick(std::span(members));
          const JoinParams params{.group = member.group,
                                  .member = member.id,
                                  .instance = member.instance,
                                  .protocols = {{"range", subscription_to({kTopicA})}},
                                  .rebalance_ms = 20'000};
          joining.push_back({params, fixture.join(params)});
          exchanges.push_back(joining.back().exchange);
          break;
        }
        case 4: fixture.advance_time(Duration::from_ms(static_cast<int64_t>(prng.below(15'000)))); break;
        case 5:
          if (!members.empty()) {
            const Member& member = prng.pick(std::span(members));
            fixture.leave(member.group, {{member.id, member.instance}});
          }
          break;
        case 6:
          if (prng.chance(1, 3)) fixture.fail_over();
          break;
        case 7:
          if (prng.chance(1, 3)) {
            const auto lost = fixture.commit_offset({.group = group, .id = ""}, kTopicA, 0, step);
            fixture.log.fail_next_append(LogError::no_space);
            fixture.runtime->flush();
            exchanges.push_back(lost);
            fixture.log.hold_reads(false);
          }
          break;
        default:
          if (!members.empty()) {
            const Member& member = prng.pick(std::span(members));
            exchanges.push_back(fixture.sync(member, {{member.id, "a" + std::to_string(step)}}));
            fixture.commit_offset(member, kTopicA, static_cast<int32_t>(prng.below(4)), step);
            fixture.heartbeat(member);
          }
          break;
      }
      for (auto at = joining.begin(); at != joining.end();) {
        if (!at->exchange->has_response()) {
          ++at;
          continue;
        }
        if (error_of(at->exchange) == ErrorCode::none) {
          members.push_back(member_of(at->params, at->exchange));
          if (prng.chance(3, 4)) exchanges.push_back(fixture.sync(members.back()));
        }
        at = joining.erase(at);
      }
      stable_seen += fixture.state_of("g") == "Stable" ? 1 : 0;
      fixture.commit();
    }
    fixture.advance_time(Duration::from_s(400));  // all sessions time out
    for (const ExchangePtr& exchange : exchanges) EXPECT_EQ(exchange->response_count, 1);
    EXPECT_EQ(fixture.groups().hard_state().dump(), "") << "all members have gone and all offsets have expired";
    fixture.expect_replay_matches_at_every_batch();
    if (testing::Test::HasFailure()) return;
  }
  EXPECT_GT(stable_seen, 2'500) << "of 30,000 steps";
}

}  // namespace
}  // namespace ottla::group_testing
