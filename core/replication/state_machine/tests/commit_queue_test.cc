#include "core/replication/state_machine/commit_queue.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

using Requests = std::vector<int>;

Instant at(int64_t ms) { return Instant() + Duration::from_ms(ms); }

TEST(CommitQueue, releases_requests_in_order_as_their_offsets_are_committed) {
  CommitQueue<int> queue;
  queue.push(Offset(3), at(10), 1);
  queue.push(Offset(3), at(10), 2);
  queue.push(Offset(5), at(10), 3);
  Requests out;
  const auto take = [&](int request) { out.push_back(request); };
  queue.release(Offset(2), take);
  EXPECT_EQ(out, Requests{});
  queue.release(Offset(4), take);
  EXPECT_EQ(out, (Requests{1, 2}));
  EXPECT_EQ(queue.size(), 1U);
}

TEST(CommitQueue, takes_a_request_back_while_it_releases_it) {
  CommitQueue<int> queue;
  queue.push(Offset(1), at(10), 3);
  int released = 0;
  const auto again = [&](int left) {
    ++released;
    if (left > 0) queue.push(Offset(1), at(10), left - 1);
  };
  queue.release(Offset(1), again);
  EXPECT_EQ(released, 4);
  EXPECT_EQ(queue.next_deadline(), Instant::never());
}

TEST(CommitQueue, expires_requests_by_deadline_wherever_they_stand) {
  CommitQueue<int> queue;
  queue.push(Offset(1), at(30), 1);
  queue.push(Offset(2), at(10), 2);
  queue.push(Offset(3), at(20), 3);
  EXPECT_EQ(queue.next_deadline(), at(10));
  Requests late;
  const auto take = [&](int request) { late.push_back(request); };
  queue.expire(at(9), take);
  EXPECT_EQ(late, Requests{});
  queue.expire(at(10), take);
  EXPECT_EQ(late, Requests{2});
  EXPECT_EQ(queue.next_deadline(), at(20));
  queue.expire(at(40), take);
  EXPECT_EQ(late, (Requests{2, 1, 3}));
}

TEST(CommitQueue, refuses_requests_that_saw_lost_records) {
  CommitQueue<int> queue;
  queue.push(Offset(1), at(30), 1);
  queue.push(Offset(2), at(10), 2);
  Requests lost;
  const auto take = [&](int request) { lost.push_back(request); };
  queue.refuse_above(Offset(1), take);
  EXPECT_EQ(lost, Requests{2});
  queue.refuse_all(take);
  EXPECT_EQ(lost, (Requests{2, 1}));
  EXPECT_EQ(queue.size(), 0U);
}

}  // namespace
}  // namespace ottla
