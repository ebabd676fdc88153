// An HTTP server at a listening socket, with a Host of its own.
#pragma once

#include <algorithm>
#include <utility>

#include "cluster/transport/http/server.h"
#include "cluster/transport/net/host.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {

struct HttpPort {
  // The port has at most `options.connections_max` sockets of clients, and they take at most half of its memory.
  HttpPort(Loop& loop, JobThreads& threads, LogSink& sink, HttpServer::Options options, FileDescriptor socket,
           ListenerSecurity security = {})
      : sockets_max(std::min(options.connections_max, options.memory_size_max / 2 / connection_size(security))),
        server(with_room_to_evict(std::move(options), security), [this] { host.request_turn(); }),
        host(loop, server, threads, nullptr, sink) {
    host.limit_clients(sockets_max);
    listen(std::move(socket), std::move(security));
  }
  // Continues after Host::stop_listening().
  void listen(FileDescriptor socket, ListenerSecurity security) {
    host.listen(ListenerId(0), "HTTP", std::move(socket), {}, std::move(security));
  }

  const size_t sockets_max;
  HttpServer server;
  Host host;

 private:
  static size_t connection_size(const ListenerSecurity& security) { return (security.tls ? 40 : 2) * limits::kKiB; }
  // The host must be able to accept a client before the server can choose whom to close for it.
  [[nodiscard]] HttpServer::Options with_room_to_evict(HttpServer::Options options,
                                                       const ListenerSecurity& security) const {
    options.connection_size = connection_size(security);
    options.connections_max = sockets_max - std::max<size_t>(sockets_max / 8, 2);
    return options;
  }
};

}  // namespace ottla
