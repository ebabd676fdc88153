// ottla demo: shows in a minute what a cluster does. It starts three nodes in this process, creates a topic, writes
// records, kills a node half-way, reads everything back, and reports what was lost and how fast it was.
//
//   ottla demo
//   ottla demo --bootstrap-server 127.0.0.1:9092      uses a running cluster, and kills no node
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <charconv>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/progress_bar.h"
#include "cluster/server/embedded/embedded_cluster.h"
#include "cluster/transport/net/client_host.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr Duration kStall = Duration::from_s(30);                    // give up when nothing has moved for this long
constexpr Duration kResponseTimeout = Duration::from_s(10);          // for a node that should be there
constexpr Duration kConnectionRefusedTimeout = Duration::from_s(1);  // for one that refuses connections
constexpr int32_t kNodes = 3;

struct DemoOptions {
  std::string bootstrap;  // empty: nodes of its own
  std::string topic = "ottla-demo";
  uint64_t records = 1'000'000;
  size_t size = 100;
  int32_t partitions = 4;
};

double seconds_between(Instant begin, Instant end) { return static_cast<double>((end - begin).ns()) * 1e-9; }

std::unique_ptr<EmbeddedCluster> open_cluster() {
  auto opened =
      expect_ok(EmbeddedCluster::open({.settings = {}, .log = {}, .node_count = kNodes}), "cannot start three nodes: ");
  std::printf("three nodes are running in this process: %s\n", opened->bootstrap_servers().c_str());
  return opened;
}

Client::Options client_options(const std::string& servers) {
  (void)ClientConfig{servers, "", {}}.checked_settings();
  return {.network = {.bootstrap = read_addresses(servers),
                      .backoff_min = Duration::from_ms(10),
                      .backoff_max = Duration::from_ms(200)},
          .metadata = {.retry_backoff = Duration::from_ms(10)}};
}

class Demo {
 public:
  explicit Demo(const DemoOptions& options)
      : options_(options),
        cluster_(options.bootstrap.empty() ? open_cluster() : nullptr),
        client_(client_options(cluster_ == nullptr ? options.bootstrap : cluster_->bootstrap_servers())),
        host_(client_),
        value_(options.size, '.'),
        last_stored_(static_cast<size_t>(options.partitions)),
        seen_(options.records) {}

  void run() {
    if (options_.size < std::to_string(options_.records).size()) {
      throw CommandError("--size " + std::to_string(options_.size) + " is too small to hold each record's number");
    }
    create();
    write();
    read();
    report();
  }

 private:
  void create() {
    std::optional<TopicOutcome> outcome;
    client_.admin().create_topic({.name = options_.topic, .partition_count = options_.partitions}, kResponseTimeout,
                                 [&](const TopicOutcome& done) { outcome = done; });
    const Instant began = monotonic_now();
    const auto is_unreachable = [&] {
      return !host_.connect_error().empty() && monotonic_now() - began > kConnectionRefusedTimeout;
    };
    host_.run_until([&] { return outcome.has_value() || is_unreachable(); }, kResponseTimeout * 2);
    if (!outcome || outcome->error == ErrorCode::timed_out) {
      throw CommandError("no broker responded at " + options_.bootstrap +
                         (host_.connect_error().empty() ? "" : " (" + host_.connect_error() + ")") +
                         "; without --bootstrap-server, the demo starts nodes of its own");
    }
    if (outcome->error != ErrorCode::none) {
      const ErrorInfo& error = error_info(outcome->error);
      throw CommandError("cannot create topic " + options_.topic + ": " + std::string(error.name) + ": " +
                         (outcome->message.empty() ? std::string(error.description) : outcome->message));
    }
    std::printf("topic %s has %d partitions%s\n", options_.topic.c_str(), options_.partitions,
                cluster_ == nullptr ? "" : ", with replication factor 3");
  }

  [[nodiscard]] size_t partition_index(uint64_t record) const {
    return record % static_cast<uint64_t>(options_.partitions);
  }
  [[nodiscard]] TopicPartition partition(size_t index) const {
    return {options_.topic, PartitionIndex(static_cast<int32_t>(index))};
  }

  // Each value begins with the record's number.
  BytesView value_of(uint64_t record) {
    std::ranges::fill(value_, '.');
    std::to_chars(value_.data(), value_.data() + value_.size(), record);
    return BytesView::of(value_);
  }

  void write() {
    Producer& producer =
        client_.add_producer({.batch_size = size_t{256} * 1024, .retry_backoff = Duration::from_ms(10)});
    ProgressBar bar(stdout, "written", options_.records);
    const Instant began = monotonic_now();
    uint64_t appended = 0;
    uint64_t delivered = 0;
    std::vector<Delivery> deliveries;
    std::vector<TopicPartition> partitions;
    for (size_t at = 0; at < last_stored_.size(); ++at) partitions.push_back(partition(at));
    while (delivered < options_.records) {
      const bool moved = host_.run_until(
          [&] {
            producer.take_deliveries(deliveries);
            for (; appended < options_.records; ++appended) {
              const RecordToAppend record{.timestamp = wall_now(), .value = value_of(appended)};
              if (producer.append(partitions[partition_index(appended)], record, appended) != ErrorCode::none) break;
            }
            if (appended == options_.records) producer.flush();
            return !deliveries.empty();
          },
          kStall);
      if (!moved) throw CommandError("the brokers acknowledged nothing for 30 s");
      for (const Delivery& delivery : deliveries) stored(delivery);
      delivered += deliveries.size();
      if (cluster_ != nullptr && killed_at_ == Instant() && delivered > options_.records / 2) kill_a_leader(bar);
      bar.show(delivered, delivered, delivered * options_.size);
    }
    write_seconds_ = seconds_between(began, monotonic_now());
  }

  void stored(const Delivery& delivery) {
    if (delivery.error != ErrorCode::none) {
      throw CommandError("record " + std::to_string(delivery.token) +
                         " has failed: " + std::string(error_name(delivery.error)) + ": " + *delivery.reason);
    }
    Instant& last = last_stored_[partition_index(delivery.token)];
    const Instant now = monotonic_now();
    if (killed_at_ != Instant() && last < killed_at_) longest_wait_ = std::max(longest_wait_, now - killed_at_);
    last = now;
  }

  void kill_a_leader(ProgressBar& bar) {
    const int32_t leader = client_.metadata().find(partition(0))->leader.value();
    const auto killed = cluster_->fault("kill", R"({"node":)" + std::to_string(leader) + "}");
    OTTLA_ASSERT(killed.ok(), leader);
    killed_at_ = monotonic_now();
    bar.print_line("killed node " + std::to_string(leader) + "; the others take over");
  }

  // Two readers have half of the partitions each.
  void read() {
    Fetcher* readers[] = {&client_.add_fetcher({.partition_bytes_max = 4 * 1024 * 1024}),
                          &client_.add_fetcher({.partition_bytes_max = 4 * 1024 * 1024})};
    for (size_t at = 0; at < last_stored_.size(); ++at) readers[at % 2]->assign(partition(at), Offset(0));
    ProgressBar bar(stdout, "read", options_.records);
    uint64_t count = 0;
    DecompressionScratch scratch;
    CompletedFetch fetched;
    const auto take_any = [&] { return readers[0]->take(fetched) || readers[1]->take(fetched); };
    while (count < options_.records) {
      if (!host_.run_until(take_any, kStall)) break;  // the report shows what is missing
      if (fetched.error != ErrorCode::none) {
        throw CommandError("cannot read " + fetched.partition.text() + ": " + std::string(error_name(fetched.error)));
      }
      const auto visited = for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) {
        check(record.value().value_or(BytesView()));
        ++count;
      });
      if (!visited.ok()) throw CommandError("the records from " + fetched.partition.text() + " are damaged");
      bar.show(std::min(count, options_.records), count, count * options_.size);
    }
  }

  void check(BytesView value) {
    const std::string_view text = value.text();
    uint64_t record = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), record);
    if (read.ec != std::errc() || record >= seen_.size() || value != value_of(record)) {
      throw CommandError("a record's value differs from what was written");
    }
    duplicates_ += seen_[record] ? 1 : 0;
    seen_[record] = true;
  }

  void report() {
    const auto lost = static_cast<uint64_t>(std::ranges::count(seen_, false));
    std::printf("\nlost                  %8llu\nduplicates            %8llu\n", static_cast<unsigned long long>(lost),
                static_cast<unsigned long long>(duplicates_));
    if (killed_at_ != Instant()) {
      std::printf("failover time         %8.3f s\n", static_cast<double>(longest_wait_.ns()) * 1e-9);
    }
    std::printf("written               %8.2f M records/s\n",
                static_cast<double>(options_.records) * 1e-6 / std::max(write_seconds_, 1e-9));
    if (lost + duplicates_ > 0) throw CommandError("not every record came back exactly once");
  }

  const DemoOptions& options_;
  std::unique_ptr<EmbeddedCluster> cluster_;
  Client client_;
  ClientHost host_;
  std::string value_;
  std::vector<Instant> last_stored_;  // by partition
  std::vector<bool> seen_;
  uint64_t duplicates_ = 0;
  Instant killed_at_;
  // The longest time that any partition took to recover after the kill.
  Duration longest_wait_{};
  double write_seconds_ = 0;
};

}  // namespace

void add_demo_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand(
      "demo", "Writes records to three nodes while killing one, reads them back, and reports any loss.");
  auto options = std::make_shared<DemoOptions>();
  command->add_option(kBootstrapOption, options->bootstrap,
                      "A running cluster to use, as host:port. Default: three nodes in this process.");
  command->add_option("--topic", options->topic, "The name of the new topic, which must not exist yet.")
      ->capture_default_str();
  command->add_option("--records", options->records, "The number of records.")->capture_default_str();
  command->add_option("--size", options->size, "The size of each record in bytes.")
      ->capture_default_str()
      ->check(CLI::Range(1, 1'000'000));
  command->add_option("--partitions", options->partitions, "The number of partitions.")
      ->capture_default_str()
      ->check(CLI::Range(1, 1000));
  command->callback([options] { Demo(*options).run(); });
}

}  // namespace ottla::cli
