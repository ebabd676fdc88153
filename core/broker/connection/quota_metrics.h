// Writes the metrics of client quotas.
#pragma once

#include <string>

#include "core/broker/connection/connections.h"

namespace ottla {

void write_quota_metrics(std::string& text, const Connections& connections);

}  // namespace ottla
