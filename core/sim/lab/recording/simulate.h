// Runs a script, and returns its recording. docs/internals/playground.md specifies both.
//
//   simulate(R"({"steps": ["topic orders", "producer orders", "20@kill leader"], "end": 100})");
//
// A script may come from anybody. The work and the memory for it are bounded (recording_limits.h), and the same script
// always gives the same result.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "core/sim/lab/step.h"

namespace ottla::sim {

// `must_stop` is called between events. If it returns true, the result is an error.
LabResult<std::string> simulate(std::string_view script, const std::function<bool()>& must_stop = nullptr);

}  // namespace ottla::sim
