#include "cluster/transport/net/network_thread.h"

#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <unordered_map>
#include <utility>

#include "cluster/transport/net/stream_socket.h"
#include "core/foundation/base/assert.h"

namespace ottla {

// The thread's end of a connection.
class NetworkThread::Socket final : public StreamSocket {
 public:
  // What a connection may move before the next one is served. A consumer has only one fetch in flight, and a producer
  // has several requests. So with equal amounts, consumers would fall behind the producers of a saturated thread.
  static constexpr size_t kSendSizeMax = size_t{512} * 1024;
  static constexpr size_t kReadSizeMax = size_t{128} * 1024;

  Socket(uint64_t id, NetworkCommand::Open open, kj::UnixEventPort& port, std::vector<uint64_t>& scheduled)
      : StreamSocket(std::move(open.socket), port), id_(id), buffer_(open.buffer), scheduled_(scheduled) {
    // The threads share malloc's arenas with the loop, and would contend for their locks.
    if (open.tls != nullptr) open.tls->keep_buffers();
    encrypt(std::move(open.tls));
    output() = std::move(open.output);
  }

  void consumed(size_t size) {
    OTTLA_ASSERT(size <= filled_size_, size, filled_size_);
    filled_size_ -= size;
    // An empty buffer begins anew, so that small requests always use the same few pages.
    filled_begin_ = filled_size_ == 0 ? 0 : (filled_begin_ + size) % buffer_.size();
  }

  void schedule() {
    if ((wants_send() || wants_read()) && !std::exchange(is_scheduled_, true)) scheduled_.push_back(id_);
  }

  // Sends before it reads. Returns what that has cost, in bytes.
  size_t serve(std::vector<NetworkReport>& reports) {
    is_scheduled_ = false;
    NetworkReport report{.connection = id_};
    if (wants_send()) {
      const OutputQueue::Sent sent = send(kSendSizeMax);
      report.sent_size = sent.size;
      report.zero_copy_size = sent.zero_copy_size;
      report.is_broken = is_broken_ = sent.state == OutputQueue::State::broken;
      report.error = error();
    }
    size_t read_cost = 0;
    if (wants_read()) {
      const size_t at = (filled_begin_ + filled_size_) % buffer_.size();
      const Read got = read(buffer_.subspan(at, std::min({buffer_.size() - at, free_size(), kReadSizeMax})));
      filled_size_ += got.size;
      report.received = {&buffer_[at], got.size};
      report.has_ended = has_ended_ = got.ended;
      report.is_half_closed = got.ended && is_half_closed();
      read_cost = got.cost;
    }
    if (report.sent_size != 0 || !report.received.empty() || report.is_broken || report.has_ended)
      reports.push_back(report);
    schedule();
    return report.sent_size + read_cost;
  }

  void send_last_bytes() {
    if (!is_broken_) (void)send(kSendSizeMax);
  }

 private:
  [[nodiscard]] size_t free_size() const { return buffer_.size() - filled_size_; }
  [[nodiscard]] bool wants_send() const { return can_send() && !is_broken_; }
  [[nodiscard]] bool wants_read() const { return readable() && free_size() != 0 && !has_ended_; }
  void became_ready() override { schedule(); }

  const uint64_t id_;
  const std::span<uint8_t> buffer_;  // a ring
  std::vector<uint64_t>& scheduled_;
  size_t filled_begin_ = 0;
  size_t filled_size_ = 0;
  bool is_scheduled_ = false;
  bool has_ended_ = false;
  bool is_broken_ = false;
};

// All that belongs to the thread.
class NetworkThread::Sockets final : public EventHandler {
 public:
  Sockets(NetworkThread& thread, Loop& loop) : thread_(thread), loop_(loop) { loop_.add_handler(*this); }
  ~Sockets() override { loop_.remove_handler(*this); }

  void turn(Instant) override {
    thread_.commands_.take(commands_);
    for (NetworkCommand& command : commands_) apply(command);
    commands_.clear();
    serve(scheduled_links_);
    serve(scheduled_clients_);
    if (!reports_.empty() && thread_.reports_.push(reports_)) thread_.owner_.wake();
    thread_.busy_ns_.store(loop_.busy_time().ns(), std::memory_order_relaxed);
  }
  [[nodiscard]] bool wants_turn() const override {
    return !scheduled_links_.empty() || !scheduled_clients_.empty() || !thread_.commands_.empty();
  }
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }

 private:
  // The node's loop gets the reports at the end of a turn, so a turn is short. The links may take this much of it, and
  // so may the clients. Both are in bytes.
  static constexpr size_t kTurnCostMax = size_t{256} * 1024;
  static constexpr size_t kServeCost = size_t{4} * 1024;

  void serve(std::vector<uint64_t>& scheduled) {
    const size_t scheduled_count = scheduled.size();
    size_t served = 0;
    for (size_t cost = 0; served < scheduled_count && cost < kTurnCostMax; ++served) {
      const auto at = sockets_.find(scheduled[served]);
      if (at != sockets_.end()) cost += kServeCost + at->second->serve(reports_);
    }
    scheduled.erase(scheduled.begin(), scheduled.begin() + static_cast<std::ptrdiff_t>(served));
  }

  void apply(NetworkCommand& command) {
    const uint64_t id = command.connection;
    if (auto* open = std::get_if<std::unique_ptr<NetworkCommand::Open>>(&command.what)) {
      std::vector<uint64_t>& scheduled = (*open)->is_link ? scheduled_links_ : scheduled_clients_;
      sockets_.emplace(id, std::make_unique<Socket>(id, std::move(**open), loop_.port(), scheduled));
    }
    Socket& socket = *sockets_.at(id);
    if (auto* output = std::get_if<Output>(&command.what)) socket.output().push(std::move(*output));
    if (const auto* consumed = std::get_if<NetworkCommand::Consumed>(&command.what)) socket.consumed(consumed->size);
    if (!std::holds_alternative<NetworkCommand::Close>(command.what)) return socket.schedule();
    socket.send_last_bytes();
    sockets_.erase(id);
    reports_.push_back({.connection = id, .is_closed = true});
  }

  NetworkThread& thread_;
  Loop& loop_;
  // Connections with work, in the order in which they are served. In one queue with the clients, a link would get no
  // more than each of them, and followers would fall behind.
  std::vector<uint64_t> scheduled_links_;
  std::vector<uint64_t> scheduled_clients_;
  std::unordered_map<uint64_t, std::unique_ptr<Socket>> sockets_;
  std::vector<NetworkCommand> commands_;
  std::vector<NetworkReport> reports_;
};

NetworkThread::NetworkThread(Loop& owner, std::string name) : owner_(owner) {
  const auto started = std::make_shared<std::promise<Loop*>>();
  std::future<Loop*> loop = started->get_future();
  thread_ = Thread([this, started, name = std::move(name)] {
    name_this_thread(name);
    std::optional<Loop> own;
    try {
      own.emplace();
    } catch (const std::exception& error) {  // an exception of KJ must not leave its thread
      return started->set_exception(std::make_exception_ptr(std::runtime_error(error.what())));
    }
    started->set_value(&*own);
    run(*own);
  });
  loop_ = loop.get();
}

void NetworkThread::run(Loop& loop) {
  Sockets sockets(*this, loop);
  loop.run_until([this] { return is_stopping_.load(); });
  const std::lock_guard lock(stop_mutex_);
}

NetworkThread::~NetworkThread() {
  const std::lock_guard lock(stop_mutex_);
  is_stopping_ = true;
  loop_->wake();
}

void NetworkThread::post(std::vector<NetworkCommand>& commands) {
  if (!commands.empty() && commands_.push(commands)) loop_->wake();
}

}  // namespace ottla
