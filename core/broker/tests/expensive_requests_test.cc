// No served API has a small request that holds the loop for long, takes much memory, or starts many jobs.
#include <gtest/gtest.h>

#include "core/broker/api/served.h"
#include "core/broker/tests/expensive_requests_testing.h"
#include "core/foundation/base/tests/sanitizer_testing.h"
#include "core/foundation/model/limits/requests.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::expensive {
namespace {

// A third of the limit shows what grows faster than the request. expensive_requests_bench.cc takes the whole limit.
constexpr size_t kElementCount = limits::kRequestElementsBase / (OTTLA_SANITIZED ? 30 : 3);
// Tests are not optimised, and share their machine.
constexpr Duration kTurnMax = Duration::from_ms(OTTLA_SANITIZED ? 2000 : 400);

class ExpensiveRequests : public testing::TestWithParam<size_t> {
 protected:
  const wire::ApiInfo& api = supported_apis()[GetParam()].api();
};

TEST_P(ExpensiveRequests, cost_in_proportion_to_their_size) {
  size_t response_count = 0;
  // To create an ACL takes ten times as long as anything else does for an element.
  for (const Shape& shape : shapes_of(api, &api == wire::find_api("CreateAcls") ? kElementCount / 4 : kElementCount)) {
    Cost cost = measure({shape});
    // A busy machine makes a turn longer, but never shorter.
    for (int again = 0; again < 3 && cost.longest_turn > kTurnMax; ++again) cost = measure({shape});
    EXPECT_TRUE(cost.longest_turn <= kTurnMax) << "too slow: " << shape.text() << ": " << cost.text();
    EXPECT_TRUE(cost.peak_size <= cost.peak_size_max()) << "too large: " << shape.text() << ": " << cost.text();
    EXPECT_TRUE(cost.job_count <= cost.job_count_max()) << "too many jobs: " << shape.text() << ": " << cost.text();
    response_count += cost.response_count;
  }
  EXPECT_GT(response_count, 0U) << "no request has reached the handler";
}

TEST_P(ExpensiveRequests, of_many_connections_that_never_read_stay_within_the_budget) {
  constexpr MemoryBudget kBudget(8 * limits::kMiB);
  const std::vector<Shape> shapes = shapes_of(api, 8);
  const auto with_names = std::ranges::find_if(shapes.rbegin(), shapes.rend(), [](const Shape& shape) {
    return shape.array.empty() || (shape.fill == Fill::long_names && shape.array.find('.') == std::string::npos);
  });
  Shape shape = *with_names;
  shape.connection_count = 300;
  const Cost cost = measure({shape}, kBudget);
  EXPECT_LE(cost.peak_size, kBudget.size()) << "over the budget: " << shape.text() << ": " << cost.text();
}

INSTANTIATE_TEST_SUITE_P(Api, ExpensiveRequests, testing::Range(size_t{0}, supported_apis().size()),
                         [](const auto& at) { return supported_apis()[at.param].api().name; });

}  // namespace
}  // namespace ottla::expensive
