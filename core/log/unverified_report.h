// The name of a loss report (salvage.h) that is about deletions. A compacted log has taken some offsets from replicas
// that may have compacted more or less than it had. No value is missing, but deleted or aborted ones may be back.
#pragma once

#include <string_view>

namespace ottla {

inline constexpr std::string_view kUnverifiedReportPrefix = "ottla.lost.unverified.";

}  // namespace ottla
