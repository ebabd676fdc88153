#include "cluster/server/console/workers.h"

#include <gtest/gtest.h>

#include <future>

namespace ottla::console {
namespace {

TEST(Workers, owners_take_turns) {
  std::string order;
  std::promise<void> posted;
  const std::future<void> all_posted = posted.get_future();
  {
    Workers workers(1, 1);
    workers.post("first", [&] { all_posted.wait(); });
    for (const char* owner : {"a", "a", "a", "b", "b"}) workers.post(owner, [&order, owner] { order += owner; });
    posted.set_value();
  }
  EXPECT_EQ(order, "ababa") << "one owner went first";
}

}  // namespace
}  // namespace ottla::console
