#include "cluster/server/node/monitoring_port.h"

#include <gtest/gtest.h>

#include "cluster/server/node/config/load_settings.h"
#include "cluster/transport/net/tests/test_client_testing.h"
#include "core/broker/tests/broker_testing.h"

namespace ottla::monitoring_port_test {
namespace {

TEST(MonitoringPort, drops_the_scrapes_of_clients_that_have_gone) {
  const std::vector<std::string> settings{"log.dirs=unused", "ottla.metrics.listener=127.0.0.1:0"};
  const LoadedSettings loaded = load_node_settings({std::nullopt, settings});
  ASSERT_TRUE(loaded.errors.empty()) << loaded.errors.front();
  BrokerHost host;
  JobThreads threads(1);
  Loop loop;
  const auto port = MonitoringPort::open(loop, threads, host.log(), loaded.values, {}).value();
  int page_count = 0;
  port->attach(host.broker(), port->host(), [] { return Readiness::ready; }, [&](std::string&) { ++page_count; });

  constexpr int kScrapeCount = 10;
  const std::string& url = port->metrics_url();
  const auto number = static_cast<uint16_t>(std::stoi(url.substr(url.rfind(':') + 1)));
  for (int at = 0; at < kScrapeCount; ++at) TestClient(number).send("GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  int round_count = 0;
  loop.run_until([&] {
    loop.wake();
    return ++round_count == 200;
  });
  EXPECT_LT(page_count, kScrapeCount) << "the work went on";
}

}  // namespace
}  // namespace ottla::monitoring_port_test
