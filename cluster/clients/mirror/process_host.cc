#include "cluster/clients/mirror/process_host.h"

#include <algorithm>

#include "core/foundation/os/posix_clock.h"

namespace ottla::mirror {

ProcessHost::ProcessHost(std::function<bool()> is_interrupted) : is_interrupted_(std::move(is_interrupted)) {
  if (!wakeup_) throw Error(ErrorCode::invalid_state, "the process is out of file descriptors");
}

ProcessHost::~ProcessHost() { is_closing_ = true; }

admin::Scheduler& ProcessHost::add_client(Client::Options options) {
  return clients_.emplace_back(std::move(options)).scheduler;
}

Instant ProcessHost::now() const { return monotonic_now(); }

Timestamp ProcessHost::wall() const { return wall_now(); }

void ProcessHost::start(Duration delay, std::function<void()> work, std::function<void()> done) {
  Call& call = calls_.emplace_back();
  call.due = now() + delay;
  call.work = std::move(work);
  call.done = std::move(done);
}

Instant ProcessHost::continue_calls() {
  Instant next = Instant::never();
  for (auto call = calls_.begin(); call != calls_.end();) {
    if (call->has_ended) {
      call->done();
      call = calls_.erase(call);
      continue;
    }
    if (call->work && call->due <= now()) {
      call->thread = Thread([this, &has_ended = call->has_ended, work = std::exchange(call->work, nullptr)] {
        work();
        has_ended = true;
        wakeup_->set();
      });
    }
    if (call->work) next = std::min(next, call->due);
    ++call;
  }
  return next;
}

void ProcessHost::run_until(const std::function<Instant()>& due) {
  while (true) {
    if (is_interrupted_()) throw Interrupted();
    for (DrivenClient& driven : clients_) driven.host.take_turn(), driven.scheduler.tick();
    Instant next = continue_calls();
    for (DrivenClient& driven : clients_) {
      driven.host.take_turn();
      next = std::min({next, driven.client.next_deadline(), driven.scheduler.next_deadline()});
    }
    const Instant wanted = due();
    if (wanted <= now()) return;
    sleep_until(std::min(next, wanted));
  }
}

void ProcessHost::sleep_until(Instant deadline) {
  constexpr int64_t kSleepMaxMs = 200;  // a signal may come just before poll()
  std::vector<ClientHost*> hosts;
  for (DrivenClient& driven : clients_) hosts.push_back(&driven.host);
  const int64_t ms = std::clamp<int64_t>((deadline - now() + Duration::from_ns(999'999)).ms(), 0, kSleepMaxMs);
  if (poll_clients(hosts, wakeup_->descriptor(), static_cast<int>(ms))) wakeup_->clear();
}

}  // namespace ottla::mirror
