#include "core/broker/connection/quota_metrics.h"

#include "core/broker/runtime/prometheus_page.h"

namespace ottla {

void write_quota_metrics(std::string& text, const Connections& connections) {
  PrometheusPage page(text);
  const QuotaManager& quotas = connections.quotas();
  page.describe("ottla_quota_throttled_seconds_total", "counter",
                "Throttle time that client quotas have imposed, summed over connections.");
  for (const QuotaType type : kQuotaTypes)
    page.value("ottla_quota_throttled_seconds_total", PrometheusPage::label("quota", quota_key(type)),
               quotas.throttled_time(type));
  page.one("ottla_quota_throttled_connections", "gauge", "Connections that are waiting because of a quota.",
           connections.throttled_count());
  page.one("ottla_quota_refused_connections_total", "counter",
           "Connections closed because of connection_creation_rate.", quotas.refused_connection_count());
  page.one("ottla_quota_buckets", "gauge", "Token buckets that the node keeps for clients with quotas.",
           quotas.bucket_count());
}

}  // namespace ottla
