// What a large cluster costs its controller and its brokers, in the simulator (scale_testing.h).
//
//   scale_bench [--partitions N] [--brokers B] [--json]
#include <charconv>
#include <chrono>
#include <cstdio>
#include <string_view>

#include "core/sim/world/tests/scale_testing.h"

namespace {

using ottla::Duration;
using ottla::sim::ScaleOptions;
using ottla::sim::ScaleReport;

double seconds(Duration time) { return static_cast<double>(time.ns()) / 1e9; }
double milliseconds(Duration time) { return static_cast<double>(time.ns()) / 1e6; }
double megabytes(size_t size) { return static_cast<double>(size) / 1e6; }

bool read_count(std::string_view text, size_t& count) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  return error == std::errc() && end == text.data() + text.size();
}

void print_table(const ScaleOptions& options, const ScaleReport& report) {
  std::printf("%zu partitions on %zu brokers; the longest turn as work and processor time\n", options.partition_count,
              options.broker_count);
  for (const ScaleReport::Phase& phase : report.phases) {
    std::printf("%-17s %7.3f s   controller %7lld %7.1f ms   broker %7lld %7.1f ms\n", phase.name.c_str(),
                seconds(phase.duration), static_cast<long long>(phase.controller.work),
                milliseconds(phase.controller.processor_time), static_cast<long long>(phase.broker.work),
                milliseconds(phase.broker.processor_time));
  }
  std::printf("a new controller decides after %.3f s; memory: controller %.1f MB, broker %.1f MB\n",
              seconds(report.new_controller_time), megabytes(report.controller_memory_size),
              megabytes(report.broker_memory_size));
}

void print_json(const ScaleOptions& options, const ScaleReport& report, double wall_seconds) {
  std::printf(R"({"partitions":%zu,"brokers":%zu,"phases":[)", options.partition_count, options.broker_count);
  for (const ScaleReport::Phase& phase : report.phases) {
    std::printf(R"(%s{"name":"%s","simulated_seconds":%.3f,"controller_longest_turn_work":%lld,)"
                R"("controller_longest_turn_cpu_ms":%.2f,"broker_longest_turn_work":%lld,)"
                R"("broker_longest_turn_cpu_ms":%.2f})",
                &phase == report.phases.data() ? "" : ",", phase.name.c_str(), seconds(phase.duration),
                static_cast<long long>(phase.controller.work), milliseconds(phase.controller.processor_time),
                static_cast<long long>(phase.broker.work), milliseconds(phase.broker.processor_time));
  }
  std::printf(R"(],"new_controller_seconds":%.3f,"controller_memory_mb":%.1f,"broker_memory_mb":%.1f,)"
              "\"wall_seconds\":%.1f}\n",
              seconds(report.new_controller_time), megabytes(report.controller_memory_size),
              megabytes(report.broker_memory_size), wall_seconds);
}

}  // namespace

int main(int argc, char** argv) {
  ScaleOptions options;
  bool is_json = false;
  bool is_valid = true;
  for (int at = 1; at < argc && is_valid; ++at) {
    const std::string_view name = argv[at];
    size_t* count = name == "--partitions" ? &options.partition_count
                    : name == "--brokers"  ? &options.broker_count
                                           : nullptr;
    is_json |= name == "--json";
    is_valid = name == "--json" || (count != nullptr && ++at < argc && read_count(argv[at], *count));
  }
  if (!is_valid || options.broker_count < 4) {
    std::fputs("usage: scale_bench [--partitions N] [--brokers B, at least 4] [--json]\n", stderr);
    return 2;
  }
  const auto began = std::chrono::steady_clock::now();
  const ScaleReport report = ottla::sim::run_scale(options);
  if (!report.error.empty()) {
    std::fprintf(stderr, "%s\n", report.error.c_str());
    return 1;
  }
  print_table(options, report);
  if (is_json)
    print_json(options, report, std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count());
  return 0;
}
