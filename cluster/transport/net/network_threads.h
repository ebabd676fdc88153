// Moves the busy connections of a loop to network threads. docs/internals/network-threads.md has the design.
//
// Every connection begins on the loop. Its owner registers it if it has TLS or sends from files, and goes on using the
// StreamSocket as before. Now and then the registered connections are reviewed. If the loop is busy, those with large
// transfers are offloaded for good. A thread starts when it gets its first connection.
//
// Only the loop's thread may use this class.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/network_thread.h"
#include "cluster/transport/net/stream_socket.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

struct NetworkThreadStats {
  size_t connections = 0;
  Duration busy_time;
};

class NetworkThreads final : private EventHandler {
 public:
  // Sockets and TLS are at most three quarters of a loop's work, so more threads would only take descriptors.
  static constexpr size_t kThreadsMax = 8;
  // A review takes place whenever the loop has worked for this long. The loop is busy if that took it at most twice the
  // time.
  static constexpr Duration kReviewInterval = Duration::from_ms(500);
  // A connection is judged each time it has carried this much. A thread pays off only for transfers of this mean size.
  static constexpr uint64_t kSampleSize = uint64_t{1024} * 1024;
  static constexpr uint64_t kTlsTransferSizeMin = uint64_t{4} * 1024;
  static constexpr uint64_t kPlainTransferSizeMin = uint64_t{64} * 1024;

  struct Resources {
    size_t spare_cores = 0;  // they bound the number of threads, unless it is configured
    size_t memory_size = 0;  // for the buffers of all offloaded connections
  };
  // The arguments must outlive this object, and it must outlive the registrations.
  NetworkThreads(Loop& loop, const SettingValues& settings, Resources resources, LogSink& sink);
  ~NetworkThreads() override;

  // Must be destroyed right before its socket. If the socket was offloaded, the thread closes it a little later.
  class Registration {
   public:
    // A socket without a listener belongs to a link to another node.
    Registration(NetworkThreads& threads, StreamSocket& socket, std::string_view listener = {});
    ~Registration();
    Registration(const Registration&) = delete;
    Registration& operator=(const Registration&) = delete;

    // For an offloaded socket: `closed` is called on the loop when the thread has closed it.
    void on_close(std::function<void()> closed);

   private:
    NetworkThreads& threads_;
    const uint64_t id_;
  };

  // Blocks until the threads have closed the sockets whose registrations are gone, and have released their outputs.
  void await_closes();
  // Returns the statistics of the threads that have started.
  [[nodiscard]] std::vector<NetworkThreadStats> stats() const;

 private:
  static constexpr Duration kStartRetryDelay = Duration::from_s(60);

  struct Worker {
    Worker(Loop& loop, std::string name) : thread(loop, std::move(name)) {}
    std::vector<NetworkCommand> commands;  // they are posted together, in the next turn
    size_t connection_count = 0;
    size_t closing_count = 0;
    uint64_t load = 0;  // what its connections have carried between the last two reviews, in bytes
    NetworkThread thread;
  };
  struct Connection {
    StreamSocket* socket;             // null: the thread is closing it
    std::string_view listener;        // its owner keeps the name
    StreamSocket::Traffic sampled{};  // when the present sample began
    uint64_t reviewed_size = 0;       // its traffic at the last review
    Worker* worker = nullptr;
    std::unique_ptr<OffloadedSocket> offloaded{};
    std::function<void()> on_close = nullptr;

    [[nodiscard]] bool is_link() const { return listener.empty(); }
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override;
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }

  void exchange_messages(Worker& worker);
  [[nodiscard]] bool is_review_due() const;
  void review(Instant now);
  void offload(uint64_t id, uint64_t load, Instant now);
  [[nodiscard]] size_t threads_max(std::string_view listener) const;
  Worker* choose_worker(size_t count, Instant now);

  Loop& loop_;
  const SettingValues& settings_;
  const Resources resources_;
  const bool is_eager_;
  LogSink& sink_;
  // After a thread has failed to start, no other is started before this time.
  Instant next_start_;
  std::deque<Worker> workers_;
  std::unordered_map<uint64_t, Connection> connections_;
  std::vector<NetworkReport> reports_;
  // The total size of the buffers of the offloaded connections.
  size_t buffers_size_ = 0;
  uint64_t last_id_ = 0;
  uint64_t reviewed_id_ = 0;  // last_id_ at the last review
  Instant reviewed_at_;
  Duration reviewed_busy_time_;
};

}  // namespace ottla
