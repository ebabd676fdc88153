#include "cluster/transport/net/tests/test_client_testing.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <chrono>

#include "core/foundation/base/assert.h"

namespace ottla {

TestClient::TestClient(uint16_t port, const char* from, int receive_buffer)
    : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  OTTLA_ASSERT(socket_.is_open());
  if (receive_buffer != 0) {
    ::setsockopt(socket_.number(), SOL_SOCKET, SO_RCVBUF, &receive_buffer, sizeof(receive_buffer));
  }
  const timeval limit{10, 0};
  ::setsockopt(socket_.number(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
  ::setsockopt(socket_.number(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
  sockaddr_in here{};
  here.sin_family = AF_INET;
  ::inet_pton(AF_INET, from, &here.sin_addr);
  OTTLA_ASSERT(::bind(socket_.number(), reinterpret_cast<sockaddr*>(&here), sizeof(here)) == 0);
  sockaddr_in there{};
  there.sin_family = AF_INET;
  there.sin_port = htons(port);
  there.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  connected_ = ::connect(socket_.number(), reinterpret_cast<sockaddr*>(&there), sizeof(there)) == 0;
}

void TestClient::send(std::string_view bytes) { EXPECT_TRUE(try_send(bytes)); }

bool TestClient::try_send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(socket_.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

std::string TestClient::receive(size_t size) {
  std::string bytes(size, '\0');
  size_t at = 0;
  while (at < size) {
    const ssize_t read = ::recv(socket_.number(), bytes.data() + at, size - at, 0);
    if (read <= 0) break;
    at += static_cast<size_t>(read);
  }
  bytes.resize(at);
  return bytes;
}

std::string TestClient::receive_all() {
  std::string bytes;
  while (true) {
    std::string part = receive(size_t{64} * 1024);
    const bool last = part.size() < size_t{64} * 1024;
    bytes += part;
    if (last) return bytes;
  }
}

bool TestClient::ended() const {
  pollfd polled{socket_.number(), POLLIN, 0};
  char byte = 0;
  return ::poll(&polled, 1, 5000) == 1 && ::recv(socket_.number(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0;
}

void TestClient::abort() {
  const linger none{1, 0};
  ::setsockopt(socket_.number(), SOL_SOCKET, SO_LINGER, &none, sizeof(none));
  close();
}

SettingValues network_thread_settings(const std::map<std::string, std::string>& changes) {
  SettingValues settings(SettingScope::node, SettingProfile::node);
  for (const auto& [name, value] : changes)
    OTTLA_ASSERT(settings.set(name, value, ConfigSource::static_broker).ok(), name);
  return settings;
}

std::vector<size_t> EchoHost::offloaded_counts() {
  return on_loop([this](Host&, EchoHandler&) {
    std::vector<size_t> counts;
    for (const NetworkThreadStats& thread : network_threads_->stats()) counts.push_back(thread.connections);
    return counts;
  });
}

EchoHost::EchoHost(const SettingValues* settings, size_t listeners, const ListenerSecurity& security) {
  std::promise<void> started;
  thread_ = std::thread([&] { run(settings, listeners, security, started); });
  started.get_future().wait();
}

EchoHost::~EchoHost() {
  on_loop([this](Host&, EchoHandler&) { return stop_ = true; });
  thread_.join();
}

void EchoHost::run(const SettingValues* settings, size_t listeners, const ListenerSecurity& security,
                   std::promise<void>& started) {
  JobThreads threads(2);
  Loop loop;
  std::optional<NetworkThreads> network_threads;
  Host host(loop, handler, threads, settings, sink);
  if (settings != nullptr) {
    const NetworkThreads::Resources resources{kSpareCores, kOffloadedMax * OffloadedSocket::kBufferSize / 3 * 4};
    network_threads_ = &network_threads.emplace(loop, *settings, resources, sink);
    host.use_network_threads(*network_threads);
  }
  for (size_t at = 0; at < listeners; ++at) {
    auto socket = listen_at("127.0.0.1", 0, {.backlog = 1000});
    OTTLA_ASSERT(socket.ok(), socket.error().text);
    ports_.push_back(local_port(*socket));
    host.listen(ListenerId(static_cast<uint32_t>(at)), "LISTENER" + std::to_string(at), std::move(*socket), {},
                security);
  }
  loop_ = &loop;
  host_ = &host;
  started.set_value();
  loop.run_until([this] {
    std::vector<std::function<void()>> tasks;
    {
      const std::lock_guard lock(mutex_);
      tasks.swap(tasks_);
    }
    for (const auto& work : tasks) work();
    return stop_;
  });
}

}  // namespace ottla
