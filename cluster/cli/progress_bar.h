// A line that grows while somebody watches it on a terminal. Elsewhere it is printed once, at the end.
#pragma once

#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <string>

#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {

class ProgressBar {
 public:
  // `whole` is all of the work, in any unit.
  ProgressBar(FILE* out, const char* what, uint64_t whole) : out_(out), what_(what), whole_(whole) {}
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;
  // An error that ends the work gets a line of its own.
  ~ProgressBar() {
    if (is_open_) std::fputs("\n", out_);
  }

  // `done` is at most the whole. The records so far and their size give the speed.
  void show(uint64_t done, uint64_t record_count, uint64_t size) {
    const Instant now = monotonic_now();
    if (done < whole_ && (!is_terminal_ || now - shown_ < Duration::from_ms(50))) return;
    shown_ = now;
    is_open_ = done < whole_;
    const auto us = static_cast<double>((now - started_).us() + 1);
    constexpr size_t kWidth = 32;
    const size_t filled = is_open_ ? static_cast<size_t>(done * kWidth / whole_) : kWidth;
    const std::string bar = std::string(filled, '#') + std::string(kWidth - filled, '.');
    return_to_margin();
    std::fprintf(out_, "%-8s [%s] %3d %%  %6.2f M records/s  %6.1f MB/s%s", what_, bar.c_str(),
                 is_open_ ? static_cast<int>(done * 100 / whole_) : 100, static_cast<double>(record_count) / us,
                 static_cast<double>(size) / us, is_open_ ? "" : "\n");
    (void)std::fflush(out_);
  }
  // Prints a line of its own above the bar.
  void print_line(const std::string& line) const {
    return_to_margin();
    std::fprintf(out_, "%-78s\n", line.c_str());
  }

 private:
  // The stream would escape this character (output.h).
  void return_to_margin() const {
    if (is_terminal_ && std::fflush(out_) == 0) (void)!::write(descriptor_, "\r", 1);
  }

  FILE* out_;
  const char* what_;
  uint64_t whole_;
  const int descriptor_ = out_ == stderr ? STDERR_FILENO : STDOUT_FILENO;
  const bool is_terminal_ = ::isatty(descriptor_) != 0;
  const Instant started_ = monotonic_now();
  Instant shown_;
  bool is_open_ = false;  // its line has no end yet
};

}  // namespace ottla::cli
