#include "core/broker/runtime/metrics.h"

#include <gtest/gtest.h>

#include <set>
#include <sstream>

#include "core/broker/groups/group_lag.h"
#include "core/broker/runtime/metrics_page.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/broker/tests/broker_testing.h"
#include "core/foundation/model/limits/monitoring.h"

namespace ottla::metrics_test {
namespace {

Instant at_us(int64_t us) { return Instant() + Duration::from_us(us); }

std::string page_of(const Metrics& metrics) {
  std::string page;
  write_metrics_page(page, metrics, nullptr);
  return page;
}

bool has_line(const std::string& page, const std::string& line) {
  return page.find("\n" + line + "\n") != std::string::npos;
}

TEST(Histogram, counts_a_duration_in_the_bucket_of_its_bound) {
  Histogram histogram;
  histogram.add(Duration::from_us(50));
  histogram.add(Duration::from_us(51));
  histogram.add(Duration::from_ns(-1));
  histogram.add(Duration::from_s(3600));
  EXPECT_EQ(histogram.count(), 4U);
  EXPECT_EQ(histogram.at_most(0), 2U);
  EXPECT_EQ(histogram.at_most(1), 3U);
  EXPECT_EQ(histogram.at_most(Histogram::kBoundsUs.size() - 1), 3U);
  EXPECT_EQ(histogram.at_most(Histogram::kBoundsUs.size()), 4U);
}

TEST(Metrics, time_a_request_until_the_end_of_the_turn) {
  Metrics metrics;
  metrics.request(0, 1000);
  metrics.responded(0, at_us(0), 60);
  EXPECT_EQ(metrics.api(0).time.count(), 0U);
  metrics.turn_ended(at_us(70));
  EXPECT_EQ(metrics.api(0).time.count(), 1U);
  EXPECT_EQ(metrics.api(0).time.sum_ns(), 70'000);
  metrics.turn_ended(at_us(500));
  EXPECT_EQ(metrics.api(0).time.count(), 1U);
}

TEST(Metrics, ignore_unknown_api_keys) {
  Metrics metrics;
  for (const int16_t key : {int16_t{-1}, int16_t{128}, int16_t{32767}}) {
    metrics.request(key, 10);
    metrics.responded(key, at_us(0), 10);
  }
  metrics.turn_ended(at_us(1));
  EXPECT_EQ(page_of(metrics).find("api="), std::string::npos);
}

TEST(Metrics, count_sync_rounds) {
  BrokerHost host;
  host.create_topic("t", 1);
  const uint64_t before = host.broker().metrics().sync_rounds().count();
  const ConnectionId producer = host.connect();
  for (int i = 0; i < 3; ++i) {
    const SinglePartitionProduce produce("t", 0, make_batch());
    ASSERT_EQ(only(host.call<wire::ProduceResponse>(producer, produce.request, 9)).error_code, 0);
  }
  EXPECT_EQ(host.broker().metrics().sync_rounds().count(), before + 3);
}

TEST(MetricsPage, shows_the_counters) {
  Metrics metrics;
  metrics.request(0, 1000);
  metrics.request(0, 500);
  metrics.responded(0, at_us(0), 60);
  metrics.turn_ended(at_us(1500));
  metrics.connection_opened();
  metrics.connection_opened();
  metrics.connection_closed();
  metrics.topic("orders").bytes_in += 700;
  metrics.topic("gone").bytes_in += 1;
  metrics.forget("gone");
  const std::string page = page_of(metrics);
  EXPECT_TRUE(has_line(page, "ottla_requests_total{api=\"Produce\"} 2"));
  EXPECT_TRUE(has_line(page, "ottla_request_bytes_total{api=\"Produce\"} 1500"));
  EXPECT_TRUE(has_line(page, "ottla_response_bytes_total{api=\"Produce\"} 60"));
  EXPECT_TRUE(has_line(page, "ottla_request_seconds_bucket{api=\"Produce\",le=\"0.001\"} 0"));
  EXPECT_TRUE(has_line(page, "ottla_request_seconds_bucket{api=\"Produce\",le=\"0.002\"} 1"));
  EXPECT_TRUE(has_line(page, "ottla_request_seconds_bucket{api=\"Produce\",le=\"+Inf\"} 1"));
  EXPECT_TRUE(has_line(page, "ottla_request_seconds_sum{api=\"Produce\"} 0.0015"));
  EXPECT_TRUE(has_line(page, "ottla_request_seconds_count{api=\"Produce\"} 1"));
  EXPECT_TRUE(has_line(page, "ottla_connections 1"));
  EXPECT_TRUE(has_line(page, "ottla_connections_opened_total 2"));
  EXPECT_TRUE(has_line(page, "ottla_topic_bytes_in_total{topic=\"orders\"} 700"));
  EXPECT_EQ(page.find("gone"), std::string::npos);
}

TEST(MetricsPage, lists_only_as_many_partitions_as_the_setting_says) {
  for (const bool listed : {false, true}) {
    BrokerHost host(listed ? BrokerHost::Settings{{"ottla.metrics.partitions.max", "2"}} : BrokerHost::Settings());
    host.create_topic("gone", 2);
    host.create_topic("t", 3);
    host.delete_topic("gone");
    std::string page;
    host.broker().write_metrics(page);
    EXPECT_TRUE(has_line(page, "ottla_logs 3"));
    EXPECT_TRUE(has_line(page, "ottla_logs_offline 0"));
    EXPECT_TRUE(has_line(page, "ottla_jobs{priority=\"request\"} 0"));
    EXPECT_EQ(has_line(page, "ottla_log_end_offset{topic=\"t\",partition=\"1\"} 0"), listed);
    EXPECT_EQ(page.find("partition=\"2\""), std::string::npos);
  }
}

TEST(MetricsPage, sums_the_topics_beyond_the_limit) {
  Metrics metrics;
  for (size_t at = 0; at < limits::kTopicsWithMetricsMax + 5; ++at) ++metrics.topic(std::to_string(at)).bytes_in;
  EXPECT_EQ(metrics.topics().size(), limits::kTopicsWithMetricsMax + 1);
  EXPECT_TRUE(has_line(page_of(metrics), "ottla_topic_bytes_in_total{topic=\"(other)\"} 5"));
}

TEST(MetricsPage, has_the_longest_turn_until_it_is_reset) {
  BrokerHost host;
  for (const int64_t ms : {500, 3}) host.broker().turn_ended(host.now() + Duration::from_ms(ms));
  std::string page;
  host.broker().write_metrics(page);
  EXPECT_TRUE(has_line(page, "ottla_turn_longest_seconds 0.5"));
  EXPECT_TRUE(has_line(page, "ottla_turn_duration_seconds_bucket{le=\"0.005\"} 1"));
  host.broker().reset_longest_turn();
  EXPECT_EQ(host.broker().metrics().longest_turn(), Duration());
}

TEST(MetricsPage, counts_each_time_that_a_limit_is_reached_and_few_are_logged) {
  BrokerHost host(BrokerHost::Settings{{"socket.request.max.bytes", "1000"}});
  const auto send_too_much = [&] { host.send_raw(host.connect(), BytesView::of("\x01\x01\x01\x01")); };
  for (int i = 0; i < 3; ++i) send_too_much();
  host.jump_clock(LimitMonitor::kLogInterval);
  send_too_much();
  std::string page;
  host.broker().write_metrics(page);
  EXPECT_TRUE(has_line(page, "ottla_limit_reached_total{limit=\"request_size\"} 4"));
  const std::string log = host.log().text();
  size_t lines = 0;
  for (size_t at = log.find(kLimitReached); at != std::string::npos; at = log.find(kLimitReached, at + 1)) ++lines;
  EXPECT_EQ(lines, 2U) << log;
}

TEST(MetricsPage, includes_the_quorum) {
  BrokerHost host;
  std::string page;
  host.broker().write_metrics(page);
  EXPECT_TRUE(has_line(page, "ottla_quorum_leads 1"));
  EXPECT_TRUE(has_line(page, "ottla_quorum_voters 1"));
  EXPECT_NE(page.find("\nottla_quorum_lag_records{node="), std::string::npos);
  EXPECT_NE(page.find(",votes=\"yes\"} 0\n"), std::string::npos);
}

TEST(PrometheusPage, escapes_any_bytes_in_a_label) {
  EXPECT_EQ(PrometheusPage::label("group", "a\"b\\c\nd\xc3\xa4\xff"), "group=\"a\\\"b\\\\c\\nd\xc3\xa4\\\\xff\"");
}

TEST(EndOffsetHistory, gives_a_lower_bound_for_an_age_that_is_more_than_half_of_it) {
  constexpr int64_t kWeek = 7 * 24 * 3600;
  const auto at = [](int64_t second) { return Instant() + Duration::from_s(second); };
  EndOffsetHistory history;
  for (int64_t second = 0; second <= kWeek; second += 5) history.add(Offset(second), at(second));  // a record a second
  for (int64_t age = 20; age < kWeek; age += age / 7) {
    const Duration found = history.age_of(Offset(kWeek - age), at(kWeek));
    EXPECT_LE(found, Duration::from_s(age));
    EXPECT_GT(found, Duration::from_s(age / 2)) << age;
  }
  EXPECT_EQ(history.age_of(Offset(kWeek), at(2 * kWeek)), Duration());
  history.forget_below(Offset(kWeek));
  EXPECT_EQ(history.end(), Offset(kWeek));
  history.add(Offset(7), at(2 * kWeek));
  EXPECT_EQ(history.end(), Offset(7));
}

// Scrapers insist on a type before the first sample of a name, and on a single description of each name.
TEST(MetricsPage, describes_each_name_once_before_its_samples) {
  Metrics metrics;
  metrics.request(1, 1);
  metrics.topic("t");
  std::set<std::string> described;
  std::istringstream lines(page_of(metrics));
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("# TYPE ")) {
      const std::string name = line.substr(7, line.find(' ', 7) - 7);
      EXPECT_TRUE(described.insert(name).second) << name;
    } else if (!line.starts_with("#")) {
      std::string name = line.substr(0, line.find_first_of("{ "));
      for (const char* part : {"_bucket", "_sum", "_count"}) {
        if (name.ends_with(part)) name.resize(name.size() - std::string(part).size());
      }
      EXPECT_TRUE(described.contains(name)) << line;
    }
  }
}

}  // namespace
}  // namespace ottla::metrics_test
