// One user's access to the cluster, and one operation's use of it.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/records/registry_client.h"
#include "cluster/clients/records/shared_client.h"
#include "cluster/server/console/budget.h"

namespace ottla::console {

// Any thread may use it. It connects at its first use, and again after disconnect().
class Session {
 public:
  struct Clients {
    // The thread of `cluster` writes these.
    std::atomic<size_t> received_size = 0;  // but for fetches
    std::atomic<size_t> buffers_size = 0;   // the largest fetch from each broker
    std::atomic<size_t> oversized_count = 0;
    std::map<BrokerId, size_t> largest_fetches;

    std::shared_ptr<SharedClient> cluster;
    std::shared_ptr<RegistryClient> registry;
  };

  // Without settings there is no cluster.
  Session(std::optional<ClientSettings> settings, std::string user, const Budget& budget = {})
      : settings_(std::move(settings)), user_(std::move(user)), budget_(budget) {}

  [[nodiscard]] const std::string& user() const { return user_; }
  [[nodiscard]] const ClientSettings& settings() const { return *settings_; }
  [[nodiscard]] const Budget& budget() const { return budget_; }
  // These three throw an admin::Error. The second waits until a broker has accepted the credentials. While none
  // responds, it admits the admin of a cluster with faults, who has to heal it.
  std::shared_ptr<Clients> clients();
  void authenticate(const std::atomic<bool>& is_cancelled, bool is_fault_admin);
  // Asks whether the user may alter the cluster. While no node responds, the last answer holds: somebody has to restart one.
  void check_fault_permission(const std::atomic<bool>& is_cancelled);
  [[nodiscard]] bool may_inject_faults() const { return may_inject_faults_; }

  // Bootstrap servers beside those of the settings (Faults::added_nodes). It disconnects if there are new ones.
  void set_added_nodes(std::vector<ClientEndpoint> nodes);
  // Returns the clients, whose destruction blocks for a moment. Operations that run keep using them.
  std::shared_ptr<Clients> disconnect();
  // About the most that the clients hold between operations. Any response may have left something in their caches.
  [[nodiscard]] size_t memory_size();

 private:
  const std::optional<ClientSettings> settings_;
  const std::string user_;
  const Budget budget_;
  std::atomic<bool> may_inject_faults_ = true;
  std::mutex mutex_;  // guards everything below
  std::vector<ClientEndpoint> added_nodes_;
  std::shared_ptr<Clients> clients_;
};
using SessionPtr = std::shared_ptr<Session>;

// An operation on its thread. All functions block, and throw an admin::Error: also when it is cancelled, and when the
// cluster has refused the session's credentials.
class Call {
 public:
  // Waits until the client is connected.
  Call(Session& session, Duration timeout, const std::atomic<bool>& is_cancelled, bool changes = false);
  ~Call();
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  [[nodiscard]] const ClientSettings& settings() const { return session_.settings(); }
  [[nodiscard]] const Budget& budget() const { return session_.budget(); }
  [[nodiscard]] const std::shared_ptr<SharedClient>& cluster() const { return clients_->cluster; }
  [[nodiscard]] const std::shared_ptr<RegistryClient>& registry() const { return clients_->registry; }
  [[nodiscard]] Instant deadline() const { return deadline_; }

  // Returns the value of start(Admin), which is called while the client is locked. The steps of its future must own what
  // they capture, because they may outlive the call. Requests that every broker serves go to one with new metadata.
  template <class Start>
  auto run(Start start) {
    using Value = typename std::invoke_result_t<Start&, admin::Admin>::Value;
    const auto value = await([&](admin::Admin with) { return start(with).state(); });
    return std::move(*static_cast<Value*>(value.get()));
  }
  // Runs an admin call that changes nothing, and waits for its result. Each attempt chooses its broker again, so a
  // broker that has just died costs no time.
  template <class Start>
  auto read(Start start) {
    using Value = typename std::invoke_result_t<Start&, admin::Admin>::Value;
    const auto value = retry([&](admin::Admin with) { return start(with).state(); });
    return std::move(*static_cast<Value*>(value.get()));
  }
  // Releases the lock until the client has taken a turn, but only for a moment.
  void wait(SharedClient::Locked& client) const;
  void check_open() const;

  // Bytes that were read, decoded or matched since a scan has last looked at the clock.
  size_t work_size = 0;

 private:
  using Starter = std::function<admin::FutureState::Ptr(admin::Admin)>;
  std::shared_ptr<void> await(const Starter& start, bool is_read = false);
  std::shared_ptr<void> retry(const Starter& start);

  Session& session_;
  const bool changes_;
  const std::atomic<bool>& is_cancelled_;
  const Instant deadline_;
  const std::shared_ptr<Session::Clients> clients_;
  const size_t oversized_count_ = clients_->oversized_count;
  mutable size_t reported_count_ = oversized_count_;
  bool abandons_client_ = false;
};

// While it lives, this thread's requests to the schema registry end when the flag is set.
class RegistryCancellation {
 public:
  explicit RegistryCancellation(const std::atomic<bool>& is_cancelled);
  ~RegistryCancellation();
  RegistryCancellation(const RegistryCancellation&) = delete;
  RegistryCancellation& operator=(const RegistryCancellation&) = delete;
};

// The value of a client's call, or its error as an admin::Error.
template <class T>
T value_of(Result<T, ClientError> result) {  // NOLINT(performance-unnecessary-value-param): it moves the value
  if (!result.ok()) throw admin::Error(result.error().code, result.error().text);
  if constexpr (!std::is_void_v<T>) return std::move(result).value();
}

}  // namespace ottla::console
