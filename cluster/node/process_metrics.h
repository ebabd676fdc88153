// Metrics of the process, its sockets and its links to other nodes, in the text format of Prometheus. The names for the
// process are those that Prometheus' client libraries use.
#pragma once

#include <string>

#include "cluster/http/server.h"
#include "cluster/net/host.h"
#include "cluster/rpc/links.h"

namespace ottla {

void write_host_metrics(std::string& page, const HostStats& counts);
void write_link_metrics(std::string& page, const LinkStats& counts);
void write_http_metrics(std::string& page, const HttpServer::Counts& counts);
void write_process_metrics(std::string& page);

}  // namespace ottla
