// The Host of a real process: it drives its clients on the calling thread, and starts a thread for each blocking call.
#pragma once

#include <atomic>
#include <list>

#include "cluster/clients/mirror/host.h"
#include "cluster/transport/http/token_client.h"
#include "cluster/transport/net/client_host.h"
#include "cluster/transport/net/thread.h"
#include "core/foundation/os/posix_entropy.h"
#include "core/foundation/os/system.h"

namespace ottla::mirror {

class ProcessHost : public Host {
 public:
  // Any thread may call `is_interrupted`.
  explicit ProcessHost(std::function<bool()> is_interrupted);
  ~ProcessHost() override;

  // Adds a client, which lives as long as this object.
  admin::Scheduler& add_client(Client::Options options);
  // For blocking calls. They must end soon when it returns true, because the destructor waits for them.
  [[nodiscard]] std::function<bool()> cancellation() const {
    return [this] { return is_closing_ || is_interrupted_(); };
  }

  [[nodiscard]] Instant now() const override;
  [[nodiscard]] Timestamp wall() const override;
  Entropy& entropy() override { return entropy_; }
  void run_until(const std::function<Instant()>& due) override;
  void start(Duration delay, std::function<void()> work, std::function<void()> done) override;

 private:
  struct DrivenClient {
    explicit DrivenClient(Client::Options options) : client(with_sasl_support(std::move(options))) {}
    Client client;
    ClientHost host{client};
    admin::Scheduler scheduler{client};
  };
  struct Call {
    Instant due;
    std::function<void()> work;  // null once it has begun
    std::function<void()> done;
    std::atomic<bool> has_ended = false;
    Thread thread{};
  };

  // Returns when it has to be called again.
  Instant continue_calls();
  void sleep_until(Instant deadline);

  const std::function<bool()> is_interrupted_;
  std::optional<os::Wakeup> wakeup_ = os::Wakeup::open();
  PosixEntropy entropy_;
  std::list<Call> calls_;
  std::list<DrivenClient> clients_;
};

}  // namespace ottla::mirror
