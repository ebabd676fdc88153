// One user's access to the cluster, and one operation's use of it.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <type_traits>

#include "cluster/admin/admin.h"
#include "cluster/client/registry_client.h"
#include "cluster/client/shared_client.h"

namespace ottla::console {

// Any thread may use it. It connects at its first use, and again after disconnect().
class Session {
 public:
  struct Clients {
    std::shared_ptr<SharedClient> cluster;
    std::shared_ptr<RegistryClient> registry;
  };

  // Without settings there is no cluster.
  Session(std::optional<ClientSettings> settings, std::string user)
      : settings_(std::move(settings)), user_(std::move(user)) {}

  [[nodiscard]] const std::string& user() const { return user_; }
  [[nodiscard]] const ClientSettings& settings() const { return *settings_; }
  // These three throw an admin::Error. The second waits until a broker has accepted the credentials. While none
  // responds, it admits the admin of a cluster with faults, who has to heal it.
  std::shared_ptr<Clients> clients();
  void authenticate(const std::atomic<bool>& is_closed, bool is_fault_admin);
  // Asks whether the user may alter the cluster. While no node responds, the last answer holds: somebody has to restart one.
  void check_fault_permission(const std::atomic<bool>& is_closed);
  [[nodiscard]] bool may_inject_faults() const { return may_inject_faults_; }

  // Returns the clients, whose destruction blocks for a moment. Operations that run keep using them.
  std::shared_ptr<Clients> disconnect();
  // Ends the calls that wait for the schema registry.
  void interrupt();

 private:
  const std::optional<ClientSettings> settings_;
  const std::string user_;
  std::atomic<bool> may_inject_faults_ = true;
  std::mutex mutex_;  // guards clients_
  std::shared_ptr<Clients> clients_;
};
using SessionPtr = std::shared_ptr<Session>;

// An operation on its thread. All functions block, and throw an admin::Error: also when the console closes, and when the
// cluster has refused the session's credentials.
class Call {
 public:
  // Waits until the client is connected.
  Call(Session& session, Duration timeout, const std::atomic<bool>& is_closed);

  [[nodiscard]] const ClientSettings& settings() const { return session_.settings(); }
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
  // The same for what changes nothing. Each attempt chooses its broker anew, so one that has just died costs no time.
  template <class Start>
  auto read(Start start) {
    using Value = typename std::invoke_result_t<Start&, admin::Admin>::Value;
    const auto value = retry([&](admin::Admin with) { return start(with).state(); });
    return std::move(*static_cast<Value*>(value.get()));
  }
  // Releases the lock until the client has taken a turn, but only for a moment.
  void wait(SharedClient::Locked& client) const;
  void check_open() const;

 private:
  using Starter = std::function<admin::FutureState::Ptr(admin::Admin)>;
  std::shared_ptr<void> await(const Starter& start);
  std::shared_ptr<void> retry(const Starter& start);

  Session& session_;
  const std::atomic<bool>& is_closed_;
  const Instant deadline_;
  const std::shared_ptr<Session::Clients> clients_;
};

// The value of a client's call, or its error as an admin::Error.
template <class T>
T value_of(Result<T, ClientError> result) {  // NOLINT(performance-unnecessary-value-param): it moves the value
  if (!result.ok()) throw admin::Error(result.error().code, result.error().text);
  if constexpr (!std::is_void_v<T>) return std::move(result).value();
}

}  // namespace ottla::console
