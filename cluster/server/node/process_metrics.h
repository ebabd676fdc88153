// Metrics of the process, its sockets, its certificates and its links to other nodes, in the text format of Prometheus. The names for the
// process are those that Prometheus' client libraries use.
#pragma once

#include <span>

#include "cluster/server/console/console.h"
#include "cluster/server/node/security/listener_keys.h"
#include "cluster/transport/http/server.h"
#include "cluster/transport/net/host.h"
#include "cluster/transport/rpc/links.h"
#include "core/broker/runtime/prometheus_page.h"

namespace ottla {

void write_host_metrics(PrometheusPage& page, const HostStats& counts);
void write_network_thread_metrics(PrometheusPage& page, std::span<const NetworkThreadStats> threads);
void write_console_metrics(PrometheusPage& page, const console::Console::Counts& counts);
void write_link_metrics(PrometheusPage& page, const LinkStats& counts);
void write_http_metrics(PrometheusPage& page, const HttpServer::Counts& counts);
void write_certificate_metrics(PrometheusPage& page, std::span<const ListenerKeys> listeners);
void write_issuer_metrics(PrometheusPage& page, std::span<const std::unique_ptr<JwksFetcher>> issuers);
void write_rotation_metrics(PrometheusPage& page, RotationStage stage);
void write_node_metrics(PrometheusPage& page, BrokerId id, const std::string& cluster_id, Readiness readiness,
                        Timestamp started);
void write_process_metrics(PrometheusPage& page);

}  // namespace ottla
