// The hot path allocates nothing per request once it is warm: frames, requests, arenas, parked fetches and outputs are
// used again. The tests use a real disk, since the simulated one keeps its files on the heap.
#include <gtest/gtest.h>

#include "core/broker/tests/frame_feed_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla::allocation_test {
namespace {

class Allocations : public testing::Test {
 protected:
  explicit Allocations(const char* durability = "replicated")
      : disk(std::move(PosixDisk::open(directory.path())).value()),
        host(BrokerHost::Settings{{"ottla.default.durability", durability}}, 1, disk.get()) {
    host.create_topic("t", 4);
    frames.emplace(host);
  }
  ~Allocations() override { host.stop(); }

  // Returns how often the broker allocated memory during the turn, without its jobs.
  uint64_t feed(const std::string& frame) {
    const AllocCount count;
    frames->feed(BytesView::of(frame));
    const uint64_t allocated = count.so_far();
    frames->run_jobs();
    return allocated;
  }

  TemporaryDirectory directory;
  std::unique_ptr<PosixDisk> disk;
  BrokerHost host;
  std::optional<FrameDriver> frames;
};

// The indexes of a segment get an entry every 4 KiB, and their memory doubles now and then.
constexpr uint64_t kGrowthOfIndexes = 20;

TEST_F(Allocations, produce_makes_none) {
  const std::string frame = request_frame(SinglePartitionProduce("t", 0, make_batch({.count = 10}), 1).request, 9);
  for (int i = 0; i < 500; ++i) feed(frame);
  uint64_t allocated = 0;
  const size_t outputs = frames->outputs();
  for (int i = 0; i < 1000; ++i) allocated += feed(frame);
  EXPECT_EQ(frames->outputs() - outputs, 1000U);
  EXPECT_LE(allocated, kGrowthOfIndexes);
}

TEST_F(Allocations, fetch_makes_none) {
  const std::string produce =
      request_frame(SinglePartitionProduce("t", 0, make_batch({.value = std::string(8000, 'x')}), 1).request, 9);
  for (int i = 0; i < 10; ++i) feed(produce);
  const std::string fetch = request_frame(SinglePartitionFetch("t", 0, 0).request, 11);
  for (int i = 0; i < 500; ++i) feed(fetch);
  uint64_t allocated = 0;
  const size_t outputs = frames->outputs();
  for (int i = 0; i < 1000; ++i) allocated += feed(fetch);
  EXPECT_EQ(frames->outputs() - outputs, 2000U);  // the beginning of the frame, and the slice
  EXPECT_LE(allocated, kGrowthOfIndexes);
}

TEST_F(Allocations, a_fetch_that_waits_makes_none) {
  const std::string produce = request_frame(SinglePartitionProduce("t", 1, make_batch(), 1).request, 9);
  const std::string fetch = request_frame(SinglePartitionFetch("t", 1, 0).request, 11);
  feed(produce);
  uint64_t allocated = 0;
  for (int i = 0; i < 1500; ++i) {
    SinglePartitionFetch at_end("t", 1, i + 1);
    const std::string waiting = request_frame(at_end.request, 11);
    const uint64_t spent = feed(waiting) + feed(produce);
    if (i >= 500) allocated += spent;
  }
  EXPECT_LE(allocated, kGrowthOfIndexes);
}

// A client goes on with its session, and gets records each time.
TEST_F(Allocations, a_fetch_in_a_session_makes_none) {
  const std::string produce = request_frame(SinglePartitionProduce("t", 2, make_batch(), 1).request, 9);
  SinglePartitionFetch begin("t", 2, 0);
  begin.request.session_epoch = 0;
  begin.request.max_wait_ms = 0;
  const int32_t session = host.call<wire::FetchResponse>(host.connect(), begin.request, 11).session_id;
  ASSERT_NE(session, 0);
  uint64_t allocated = 0;
  for (int i = 0; i < 1500; ++i) {
    SinglePartitionFetch next("t", 2, i);
    next.request.session_id = session;
    next.request.session_epoch = i + 1;
    const std::string fetch = request_frame(next.request, 11);
    const uint64_t spent = feed(produce) + feed(fetch);
    if (i >= 500) allocated += spent;
  }
  EXPECT_LE(allocated, kGrowthOfIndexes);
}

class PersistedAllocations : public Allocations {
 protected:
  PersistedAllocations() : Allocations("persisted") {}
};

// A sync round is a job and allocates this often, however many requests it serves.
constexpr uint64_t kAllocationsOfRound = 24;

TEST_F(PersistedAllocations, produce_makes_only_those_of_the_sync_round) {
  const std::string frame = request_frame(SinglePartitionProduce("t", 0, make_batch({.count = 10}), -1).request, 9);
  std::string eight;
  for (int i = 0; i < 8; ++i) eight += frame;
  for (int i = 0; i < 100; ++i) feed(eight);
  uint64_t allocated = 0;
  for (int i = 0; i < 125; ++i) allocated += feed(eight);
  EXPECT_LE(allocated, 125 * kAllocationsOfRound + kGrowthOfIndexes) << "for 1,000 requests in 125 rounds";
}

}  // namespace
}  // namespace ottla::allocation_test
