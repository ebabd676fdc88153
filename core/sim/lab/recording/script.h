// A script: all that determines a simulation. docs/internals/playground.md specifies its JSON.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/sim/lab/lab.h"

namespace ottla::sim {

struct Script {
  struct TimedStep {
    std::optional<Duration> at;  // none: before the start
    std::string line;

    [[nodiscard]] std::string text() const;  // "60@kill 1"
  };

  static LabResult<Script> parse(std::string_view json);
  // The script that repeats this lab up to now.
  static Script of(const Lab& lab);
  [[nodiscard]] std::string json() const;

  LabOptions options;
  std::vector<TimedStep> steps;  // in the order in which they are taken
  Duration end;
};

}  // namespace ottla::sim
