// The metrics of a broker are plain counters that only the event loop writes, and histograms with fixed buckets.
// Counting costs one addition, and whoever reads the metrics computes the rates. runtime/metrics_page.h writes them
// in Prometheus' text format.
//
// The numbers mean the same as Kafka's: bytes in are counted as clients sent them, bytes out as they were returned, and
// a request's time ends when its response was handed to the system.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

class MetadataDelta;

// Counts durations in buckets, whose bounds are 1, 2 and 5 times the powers of ten, from 50 us to 50 s.
class Histogram {
 public:
  static constexpr std::array<int64_t, 19> kBoundsUs = {
      50,      100,     200,     500,       1'000,     2'000,     5'000,      10'000,     20'000,    50'000,
      100'000, 200'000, 500'000, 1'000'000, 2'000'000, 5'000'000, 10'000'000, 20'000'000, 50'000'000};

  void add(Duration took);
  [[nodiscard]] uint64_t count() const { return count_; }
  [[nodiscard]] int64_t sum_ns() const { return sum_ns_; }
  // Returns how many durations were at most kBoundsUs[at]. If `at` is one past the last bound, returns the total count.
  [[nodiscard]] uint64_t at_most(size_t at) const;

 private:
  std::array<uint64_t, kBoundsUs.size() + 1> buckets_{};
  uint64_t count_ = 0;
  int64_t sum_ns_ = 0;
};

struct ApiMetrics {
  uint64_t requests = 0;
  uint64_t request_bytes = 0;
  uint64_t response_bytes = 0;
  // A request's time runs from the turn in which its frame was complete to the end of the turn that responded.
  Histogram time;
};

struct TopicMetrics {
  uint64_t bytes_in = 0;
  uint64_t records_in = 0;
  uint64_t bytes_out = 0;
  // Failures are counted per partition, not per request.
  uint64_t failed_produces = 0;
  uint64_t failed_fetches = 0;
};

// A change of an ISR is counted by the partition's leader, and an election by the controller. So the sums over all
// nodes count each once.
struct PartitionChangeMetrics {
  uint64_t isr_shrinks = 0;
  uint64_t isr_expands = 0;
  uint64_t elections = 0;
  // Unclean elections are also counted in `elections`.
  uint64_t unclean_elections = 0;
};

class Metrics {
 public:
  // Counts a request whose frame has `size` bytes.
  void request(int16_t api_key, size_t size);
  // Counts a response of `size` bytes, or the end of a request that needs no response. The request's time is measured
  // at the end of the turn.
  void responded(int16_t api_key, Instant received, size_t size);
  // Counts the error codes of a response, including those of its topics and partitions.
  void count_errors(int16_t api_key, std::span<const int16_t> codes) {
    for (const int16_t code : codes) ++errors_[{api_key, code}];
  }
  // Counts an answered fetch. `since` is the time at which the fetch arrived or its last wait for records ended.
  void fetch_served(Instant since) { served_fetches_.push_back(since); }
  // Call this when the host has begun to send the turn's responses.
  void turn_ended(Instant now);
  void turn_took(Duration took) {
    turns_.add(took);
    longest_turn_ = std::max(longest_turn_, took);
  }
  void reset_longest_turn() { longest_turn_ = Duration(); }

  void connection_opened() { ++connections_opened_, ++connections_; }
  void connection_closed() { --connections_; }
  // These functions count connections that the broker closed because of an invalid frame or because they were idle.
  void frame_rejected() { ++frames_refused_; }
  void closed_idle() { ++closed_idle_; }
  // These functions count re-authentications, and connections that were closed because their SASL session had expired.
  void reauthenticated() { ++reauthentications_; }
  void closed_expired() { ++closed_expired_; }

  // Returns the counters of a topic, and creates them on first use. The reference is valid until forget(). Topics
  // beyond limits::kTopicsWithMetricsMax share the counters of kOtherTopics.
  TopicMetrics& topic(std::string_view name);
  // Drops the counters of a deleted topic.
  void forget(std::string_view name);

  void count_partition_changes(const MetadataDelta& delta, BrokerId self, bool is_controller);

  void sync_round(Duration took) { sync_rounds_.add(took); }
  // Counts one read of a partition by a fetch.
  void fetch_read() { ++fetch_reads_; }
  void share_partition_loaded() { ++share_loads_; }

  [[nodiscard]] const ApiMetrics& api(int16_t key) const { return apis_.at(index_of(key)); }
  [[nodiscard]] const std::map<std::string, TopicMetrics, std::less<>>& topics() const { return topics_; }
  // Returns the total bytes and records of all topics, including deleted ones.
  [[nodiscard]] TopicMetrics of_all_topics() const;
  // Returns the error counts by API key and error code.
  [[nodiscard]] const std::map<std::pair<int16_t, int16_t>, uint64_t>& errors() const { return errors_; }
  [[nodiscard]] const PartitionChangeMetrics& partition_changes() const { return partition_changes_; }
  [[nodiscard]] const Histogram& fetch_service() const { return fetch_service_; }
  [[nodiscard]] uint64_t connections() const { return connections_; }
  [[nodiscard]] uint64_t connections_opened() const { return connections_opened_; }
  [[nodiscard]] uint64_t frames_refused() const { return frames_refused_; }
  [[nodiscard]] uint64_t connections_closed_idle() const { return closed_idle_; }
  [[nodiscard]] uint64_t connections_closed_expired() const { return closed_expired_; }
  [[nodiscard]] uint64_t reauthentications() const { return reauthentications_; }
  [[nodiscard]] const Histogram& turns() const { return turns_; }
  [[nodiscard]] Duration longest_turn() const { return longest_turn_; }
  [[nodiscard]] const Histogram& sync_rounds() const { return sync_rounds_; }
  [[nodiscard]] uint64_t fetch_reads() const { return fetch_reads_; }
  [[nodiscard]] uint64_t share_loads() const { return share_loads_; }

  // No real topic can have this name.
  static constexpr std::string_view kOtherTopics = "(other)";

 private:
  struct Completed {
    int16_t api_key;
    Instant received;
  };

  // In apis_, Kafka's APIs come first and Ottla's own follow.
  static constexpr size_t kKafkaApisMax = 127;
  static constexpr size_t kOttlaApisMax = 9;
  static size_t index_of(int16_t key);

  std::array<ApiMetrics, kKafkaApisMax + kOttlaApisMax> apis_{};
  std::map<std::string, TopicMetrics, std::less<>> topics_;
  TopicMetrics of_deleted_topics_;
  // The entries of these two lists are timed and removed at the end of each turn.
  std::vector<Completed> completed_;
  std::vector<Instant> served_fetches_;
  std::map<std::pair<int16_t, int16_t>, uint64_t> errors_;
  PartitionChangeMetrics partition_changes_;
  Histogram fetch_service_;
  uint64_t connections_ = 0;
  uint64_t connections_opened_ = 0;
  uint64_t frames_refused_ = 0;
  uint64_t closed_idle_ = 0;
  uint64_t closed_expired_ = 0;
  uint64_t reauthentications_ = 0;
  uint64_t fetch_reads_ = 0;
  uint64_t share_loads_ = 0;
  Histogram sync_rounds_;
  Histogram turns_;
  Duration longest_turn_;
};

}  // namespace ottla
