// A blocking client for tests, and a host that runs on its own thread.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "cluster/transport/net/host.h"
#include "cluster/transport/net/tests/echo_handler_testing.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

// Each call blocks for 10 s at most.
class TestClient {
 public:
  // Connects from an address of loopback's network. The default is not 127.0.0.1, because tests with thousands of
  // connections leave as many ports in TIME_WAIT, and other tests look for free ports of 127.0.0.1.
  explicit TestClient(uint16_t port, const char* from = "127.0.0.2", int receive_buffer = 0);

  void send(std::string_view bytes);
  // Returns false when the other side is gone or takes nothing in time.
  bool try_send(std::string_view bytes);
  // Receives exactly `size` bytes, or fewer when the other side closes first.
  std::string receive(size_t size);
  // Receives everything until the other side closes.
  std::string receive_all();
  [[nodiscard]] bool connected() const { return connected_; }
  // Whether the other side has closed the connection. Does not wait.
  [[nodiscard]] bool ended() const;
  void close() { socket_ = FileDescriptor(); }
  // Closes so that the other side sees a reset.
  void abort();
  [[nodiscard]] const FileDescriptor& socket() const { return socket_; }

 private:
  FileDescriptor socket_;
  bool connected_ = false;
};

class CountingSink final : public LogSink {
 public:
  void write(LogLevel, std::string_view, std::span<const LogField>) override { ++line_count; }
  [[nodiscard]] bool is_enabled(LogLevel) const override { return true; }
  std::atomic<int> line_count{0};
};

// Those of a node, with these changes.
SettingValues network_thread_settings(const std::map<std::string, std::string>& changes);

// An EchoHandler behind a listener at a free port. Its loop has its own thread. With settings, it has network threads.
class EchoHost {
 public:
  static constexpr size_t kSpareCores = 2;
  static constexpr size_t kOffloadedMax = 12;

  explicit EchoHost(const SettingValues* settings = nullptr, size_t listeners = 1,
                    const ListenerSecurity& security = {});
  ~EchoHost();
  EchoHost(const EchoHost&) = delete;
  EchoHost& operator=(const EchoHost&) = delete;

  [[nodiscard]] uint16_t port(size_t listener = 0) const { return ports_.at(listener); }
  // Runs `work` on the loop's thread, between turns, and returns its result.
  template <class Work>
  auto on_loop(Work work) {
    std::packaged_task<decltype(work(std::declval<Host&>(), handler))()> task([&] { return work(*host_, handler); });
    auto result = task.get_future();
    {
      // With the lock held, the loop cannot run the task and be destroyed before wake() returns.
      const std::lock_guard lock(mutex_);
      tasks_.emplace_back([&task] { task(); });
      loop_->wake();
    }
    return result.get();
  }
  // Waits until the condition holds, for 10 s at most.
  template <class Condition>
  bool eventually(Condition condition) {
    for (int i = 0; i < 1000; ++i) {
      if (on_loop(condition)) return true;
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return false;
  }
  // How many connections each network thread serves.
  std::vector<size_t> offloaded_counts();

  EchoHandler handler;  // belongs to the loop's thread
  CountingSink sink;

 private:
  void run(const SettingValues* settings, size_t listeners, const ListenerSecurity& security,
           std::promise<void>& started);

  std::vector<uint16_t> ports_;
  Loop* loop_ = nullptr;
  Host* host_ = nullptr;
  NetworkThreads* network_threads_ = nullptr;
  std::mutex mutex_;
  std::vector<std::function<void()>> tasks_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace ottla
