#include "cluster/transport/net/network_threads.h"

#include <algorithm>
#include <exception>
#include <string>
#include <tuple>
#include <utility>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {

NetworkThreads::NetworkThreads(Loop& loop, const SettingValues& settings, Resources resources, LogSink& sink)
    : loop_(loop),
      settings_(settings),
      resources_(resources),
      is_eager_(settings.get(settings::kNetworkThreadsEager)),
      sink_(sink),
      reviewed_at_(monotonic_now()),
      reviewed_busy_time_(loop.busy_time()) {
  loop_.add_handler(*this);
}

NetworkThreads::~NetworkThreads() {
  await_closes();
  OTTLA_ASSERT(connections_.empty(), connections_.size());
  loop_.remove_handler(*this);
}

NetworkThreads::Registration::Registration(NetworkThreads& threads, StreamSocket& socket, std::string_view listener)
    : threads_(threads), id_(++threads.last_id_) {
  threads_.connections_.emplace(id_, Connection{.socket = &socket, .listener = listener});
}

NetworkThreads::Registration::~Registration() {
  Connection& connection = threads_.connections_.at(id_);
  if (connection.offloaded == nullptr) {
    threads_.connections_.erase(id_);
    return;
  }
  connection.socket = nullptr;
  connection.offloaded->close();
  ++connection.worker->closing_count;
}

void NetworkThreads::Registration::on_close(std::function<void()> closed) {
  threads_.connections_.at(id_).on_close = std::move(closed);
}

void NetworkThreads::await_closes() {
  for (Worker& worker : workers_) {
    for (exchange_messages(worker); worker.closing_count != 0; exchange_messages(worker)) worker.thread.await_reports();
  }
}

std::vector<NetworkThreadStats> NetworkThreads::stats() const {
  std::vector<NetworkThreadStats> all;
  for (const Worker& worker : workers_) all.push_back({worker.connection_count, worker.thread.busy_time()});
  return all;
}

bool NetworkThreads::wants_turn() const {
  const auto has_messages = [](const Worker& each) { return !each.commands.empty() || each.thread.has_reports(); };
  return is_review_due() || std::ranges::any_of(workers_, has_messages);
}

void NetworkThreads::turn(Instant now) {
  if (is_review_due()) review(now);
  for (Worker& worker : workers_) exchange_messages(worker);
}

void NetworkThreads::exchange_messages(Worker& worker) {
  worker.thread.post(worker.commands);
  worker.thread.take_reports(reports_);
  for (const NetworkReport& report : reports_) {
    Connection& connection = connections_.at(report.connection);
    if (connection.socket != nullptr) connection.socket->apply(report);
    if (!report.is_closed) continue;
    if (connection.on_close) connection.on_close();
    buffers_size_ -= OffloadedSocket::buffer_size(connection.is_link());
    connections_.erase(report.connection);
    --worker.connection_count;
    --worker.closing_count;
  }
  reports_.clear();
}

// --- Which connections move, and where

// A review needs no timer, so it never wakes an idle loop.
bool NetworkThreads::is_review_due() const {
  return loop_.busy_time() - reviewed_busy_time_ >= kReviewInterval || (is_eager_ && reviewed_id_ != last_id_);
}

void NetworkThreads::review(Instant now) {
  const Duration busy_time = loop_.busy_time() - std::exchange(reviewed_busy_time_, loop_.busy_time());
  const bool is_busy = now - std::exchange(reviewed_at_, now) <= busy_time + busy_time;
  reviewed_id_ = last_id_;
  for (Worker& worker : workers_) worker.load = 0;
  std::vector<std::pair<uint64_t, uint64_t>> chosen;  // the load and the id
  for (auto& [id, connection] : connections_) {
    if (connection.socket == nullptr) continue;
    const StreamSocket::Traffic traffic = connection.socket->traffic();
    const uint64_t load = traffic.size - std::exchange(connection.reviewed_size, traffic.size);
    const uint64_t sample_size = traffic.size - connection.sampled.size;
    if (connection.worker != nullptr) {
      connection.worker->load += load;
    } else if (is_eager_ || sample_size >= kSampleSize) {
      const uint64_t transfer_count = traffic.count - std::exchange(connection.sampled, traffic).count;
      const uint64_t size_min = connection.socket->tls() != nullptr ? kTlsTransferSizeMin : kPlainTransferSizeMin;
      if (is_eager_ || (is_busy && sample_size >= transfer_count * size_min)) chosen.emplace_back(load, id);
    }
  }
  // A link to another node may carry as much as many clients. With the largest loads first, the threads get equal parts.
  std::ranges::sort(chosen, std::greater());
  for (const auto& [load, id] : chosen) offload(id, load, now);
}

// Clients keep their buffers while they are idle. So they leave a quarter of the memory to links that open later.
void NetworkThreads::offload(uint64_t id, uint64_t load, Instant now) {
  Connection& connection = connections_.at(id);
  const size_t buffer_size = OffloadedSocket::buffer_size(connection.is_link());
  const size_t reserved_size = connection.is_link() ? 0 : resources_.memory_size / 4;
  if (buffers_size_ + buffer_size + reserved_size > resources_.memory_size) return;
  const size_t thread_count = threads_max(connection.listener);
  // Without TLS, a single thread would get nearly all of the loop's work, and be slower at it.
  if (connection.socket->tls() == nullptr && thread_count < 2) return;
  connection.worker = choose_worker(thread_count, now);
  if (connection.worker == nullptr) return;
  buffers_size_ += buffer_size;
  connection.worker->load += load;
  ++connection.worker->connection_count;
  connection.offloaded = std::make_unique<OffloadedSocket>(id, connection.is_link(), connection.worker->commands);
  connection.socket->offload(*connection.offloaded);
}

size_t NetworkThreads::threads_max(std::string_view listener) const {
  const auto wanted = static_cast<size_t>(settings_.get(settings::kNumNetworkThreads, listener));
  const bool is_configured =
      settings_.source(settings::kNumNetworkThreads.name, listener) != ConfigSource::default_config;
  return std::min(wanted, is_configured || is_eager_ ? kThreadsMax : resources_.spare_cores);
}

// The one with the least load among the first `count`. Null if there is none.
NetworkThreads::Worker* NetworkThreads::choose_worker(size_t count, Instant now) {
  Worker* best = nullptr;
  for (size_t at = 0; at < std::min(count, workers_.size()); ++at) {
    Worker& worker = workers_[at];
    if (best == nullptr ||
        std::tie(worker.load, worker.connection_count) < std::tie(best->load, best->connection_count))
      best = &worker;
  }
  if (workers_.size() >= count || (best != nullptr && best->connection_count == 0) || now < next_start_) return best;
  try {
    return &workers_.emplace_back(loop_, "ottla-net-" + std::to_string(workers_.size() + 1));
  } catch (const std::exception& error) {
    sink_.warn("cannot start a network thread", {{"why", std::string_view(error.what())}});
    next_start_ = now + kStartRetryDelay;
    return best;
  }
}

}  // namespace ottla
