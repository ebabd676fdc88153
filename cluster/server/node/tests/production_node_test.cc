// A node that was not started with --dev has no faults.
#include <gtest/gtest.h>

#include "cluster/server/node/tests/node_process_testing.h"
#include "cluster/transport/http/client.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

TEST(ProductionNode, refuses_faults) {
  const TemporaryDirectory directory;
  const uint16_t port = reserved_port();
  NodeProcess node(directory / "data", {"ottla.console.listener=127.0.0.1:" + std::to_string(port)});
  ASSERT_TRUE(node.start());
  HttpClient console({.url = {.host = "127.0.0.1", .port = port}});
  const auto response = console.send(
      {"POST", "/api/v1/fault/kill", {{"content-type", "application/json"}}, R"({"node":1})"}, Duration::from_s(30));
  ASSERT_TRUE(response.ok());
  EXPECT_EQ(response->status, 403) << "a production node has taken a fault";
}

}  // namespace
}  // namespace ottla
