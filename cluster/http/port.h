// An HTTP server at a listening socket, with a Host of its own.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "cluster/http/server.h"
#include "cluster/net/host.h"

namespace ottla {

struct HttpPort {
  // The port has at most `options.connections_max` sockets of clients.
  HttpPort(Loop& loop, JobThreads& threads, LogSink& sink, HttpServer::Options options, FileDescriptor socket,
           ListenerSecurity security = {})
      : sockets_max(options.connections_max),
        server(with_room_to_evict(std::move(options)), [this] { host.request_turn(); }),
        host(loop, server, threads, nullptr, sink) {
    host.limit_clients(sockets_max);
    host.listen(ListenerId(0), "HTTP", std::move(socket), {}, std::move(security));
  }

  const size_t sockets_max;
  HttpServer server;
  Host host;

 private:
  // The host must be able to accept a client before the server can choose whom to close for it.
  static HttpServer::Options with_room_to_evict(HttpServer::Options options) {
    options.connections_max -= std::max<size_t>(options.connections_max / 8, 2);
    return options;
  }
};

}  // namespace ottla
