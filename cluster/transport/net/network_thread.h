// One network thread, with a loop of its own. It reads, decrypts, encrypts and sends for the connections that it was
// given, and knows nothing of what their bytes mean. offloaded_socket.h has its messages.
#pragma once

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <iterator>
#include <mutex>
#include <string>
#include <vector>

#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/offloaded_socket.h"
#include "cluster/transport/net/thread.h"

namespace ottla {

class NetworkThread {
 public:
  // Wakes `owner` when it has reports. Throws if the system has no thread or descriptor left.
  NetworkThread(Loop& owner, std::string name);
  // Call it when all connections are closed.
  ~NetworkThread();
  NetworkThread(const NetworkThread&) = delete;
  NetworkThread& operator=(const NetworkThread&) = delete;

  // Leaves `commands` empty.
  void post(std::vector<NetworkCommand>& commands);
  [[nodiscard]] bool has_reports() const { return !reports_.empty(); }
  // `into` must be empty.
  void take_reports(std::vector<NetworkReport>& into) { reports_.take(into); }
  // Blocks until there is a report.
  void await_reports() const { reports_.await(); }
  [[nodiscard]] Duration busy_time() const { return Duration::from_ns(busy_ns_.load(std::memory_order_relaxed)); }

 private:
  class Socket;
  class Sockets;

  // Messages in one direction. The vectors circulate, so that nothing is allocated once they are large enough.
  template <class Message>
  class Queue {
   public:
    // Leaves `messages` empty. Returns true if the receiver has to be woken.
    bool push(std::vector<Message>& messages) {
      const std::lock_guard lock(mutex_);
      const bool was_empty = messages_.empty();
      if (was_empty) messages_.swap(messages);
      std::ranges::move(messages, std::back_inserter(messages_));
      messages.clear();
      is_empty_ = false;
      if (was_empty) pushed_.notify_one();
      return was_empty;
    }
    void take(std::vector<Message>& into) {
      if (empty()) return;
      const std::lock_guard lock(mutex_);
      messages_.swap(into);
      is_empty_ = true;
    }
    void await() const {
      std::unique_lock lock(mutex_);
      pushed_.wait(lock, [this] { return !empty(); });
    }
    [[nodiscard]] bool empty() const { return is_empty_; }

   private:
    mutable std::mutex mutex_;
    mutable std::condition_variable pushed_;
    std::vector<Message> messages_;
    std::atomic<bool> is_empty_ = true;
  };

  void run(Loop& loop);

  Loop& owner_;
  Queue<NetworkCommand> commands_;
  Queue<NetworkReport> reports_;
  std::atomic<int64_t> busy_ns_ = 0;
  Loop* loop_ = nullptr;   // the thread's
  std::mutex stop_mutex_;  // the loop stays while the destructor wakes it
  std::atomic<bool> is_stopping_ = false;
  Thread thread_;
};

}  // namespace ottla
