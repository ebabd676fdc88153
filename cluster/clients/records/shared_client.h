// A client on a thread of its own, shared by the application's threads. One lock guards the client. Its thread holds
// the lock, except while it sleeps, sends and receives. So the others append records and take results without a queue
// between them.
//
//   OTTLA_TRY(const std::shared_ptr<SharedClient> shared, SharedClient::start(settings.client()));
//   SharedClient::Locked client = shared->lock();
//   client->admin().create_topic(...);
//   while (!created && client.await_turn(deadline)) {}
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/records/event_queue.h"
#include "cluster/transport/net/client_host.h"
#include "cluster/transport/net/thread.h"
#include "core/client/client.h"
#include "core/client/network/denial.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/os/system.h"

namespace ottla {

namespace admin {
class Scheduler;
}

struct ClientError {
  ErrorCode code;
  std::string text;  // for a person: what went wrong, and what would be right
};

class SharedClient final : ClientHost::LockHooks {
 public:
  // Is called after each turn of the client, while the lock is held.
  class Observer {
   public:
    virtual ~Observer() = default;
    virtual void on_turn() = 0;
  };
  // For an observer in on_turn(): has the client's thread make a call soon, without the lock. So the call may wait for
  // other threads that need the client.
  void call_later(std::function<void()> call) { calls_.push_back(std::move(call)); }

  // Fails if the system has no thread or descriptor left.
  static Result<std::shared_ptr<SharedClient>, ClientError> start(Client::Options options);
  ~SharedClient() override;
  SharedClient(const SharedClient&) = delete;
  SharedClient& operator=(const SharedClient&) = delete;

  // The client, as long as this object lives. Keep it for a moment only.
  class Locked {
   public:
    explicit Locked(SharedClient& shared) : shared_(shared), lock_(shared.mutex_) {}
    Client* operator->() const { return &*shared_.client_; }
    // For admin operations. Their steps run while the lock is held.
    [[nodiscard]] admin::Scheduler& scheduler() const { return *shared_.scheduler_; }
    // Has the client's thread take a turn soon. Needed after every change that it would not notice by itself.
    void wake() const { shared_.wake(); }
    // Wakes the client, and releases the lock until it has taken a turn. False if the deadline has passed.
    bool await_turn(Instant deadline);
    // Like await_turn(), but for a long wait. It does not wake the client, so a loop of these calls costs nothing while
    // the client is idle.
    bool await_activity(Instant deadline);
    // See explain_denial().
    [[nodiscard]] ClientError explain(ClientError error, const WantedAccess& wanted = {}) const {
      return {error.code, explain_denial(shared_.client_->network(), error.code, std::move(error.text), wanted)};
    }
    void add_observer(Observer& observer) const { shared_.observers_.push_back(&observer); }
    void remove_observer(Observer& observer) const { std::erase(shared_.observers_, &observer); }

   private:
    SharedClient& shared_;
    std::unique_lock<std::mutex> lock_;
  };
  [[nodiscard]] Locked lock() { return Locked(*this); }

  // Waits until the client is connected to a broker at its advertised address. An error names the step that failed.
  Result<void, ClientError> connect(Instant deadline);
  // Adds an event when it is connected.
  void notify_connected(Waiter waiter);

 private:
  SharedClient(Client::Options options, os::Wakeup wakeup);

  void run();
  void wake();
  int sleep(std::vector<pollfd>& sockets, int ms) override;
  void release_lock() override { mutex_.unlock(); }
  void acquire_lock() override { mutex_.lock(); }
  [[nodiscard]] bool is_connected();
  void notify_waiters_if_connected();
  [[nodiscard]] std::string connect_error_text();

  const std::vector<ClientEndpoint> bootstrap_;
  const os::Wakeup wakeup_;  // interrupts poll()
  std::mutex mutex_;         // guards everything below
  std::optional<Client> client_;
  std::optional<ClientHost> host_;
  std::unique_ptr<admin::Scheduler> scheduler_;
  std::vector<Observer*> observers_;
  std::vector<std::function<void()>> calls_;
  std::vector<Waiter> waiters_;  // for a connection
  std::condition_variable turned_;
  uint64_t turns_ = 0;
  int waiting_ = 0;  // for a turn
  bool asleep_ = false;
  bool turn_requested_ = false;
  bool stopping_ = false;
  Thread thread_;
};

// Looks up the offset for a timestamp, and waits for the response. For `latest` it is the last stable offset.
Result<Offset, ClientError> find_offset(SharedClient& client, const TopicPartition& partition, Timestamp at,
                                        Instant deadline);

}  // namespace ottla
