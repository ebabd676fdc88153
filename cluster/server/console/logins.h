// Who may use a console: the token of its link, the tokens of its sessions, and the limit on failed logins. It belongs to
// the console's loop. What its functions return is for Workers::release().
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/server/console/options.h"
#include "cluster/server/console/session.h"

namespace ottla::console {

// A user and a password, or a bearer token.
struct Credentials {
  std::string user;
  std::string password;
  std::string token;

  // For the page and the log. A token's subject counts only once a broker has accepted the token.
  [[nodiscard]] std::string name() const;
};
// The best of the options' mechanisms that takes a password; empty if there is none.
std::string_view password_mechanism(const Options& options);
bool takes_tokens(const Options& options);
// Throws an admin::Error if the cluster takes no such credentials.
ClientSettings client_settings_for(const Options& options, const Credentials& credentials);

class Logins {
 public:
  static constexpr Duration kSessionIdleMax = Duration::from_s(30 * 60);
  static constexpr Duration kClientIdleMax = Duration::from_s(30);
  static constexpr Duration kFailureWindow = Duration::from_s(60);
  static constexpr size_t kFailuresMax = 10;  // from one address in that time

  // The options outlive this object.
  explicit Logins(const Options& options);

  [[nodiscard]] const std::string& link_token() const { return link_token_; }
  [[nodiscard]] bool accepts_link(std::string_view token) const;
  // An attempt counts as failed until forgive(), so attempts that run at the same time count, too. False: too many have.
  bool count_attempt(const std::string& address, Instant now);
  void forgive(const std::string& address);

  // Where users do not log in by name, they all share it.
  [[nodiscard]] const SessionPtr& common_session() const { return common_; }
  // Sets `token`, and replaces a one-time link. Returns the session that was evicted, or null.
  SessionPtr add(SessionPtr session, Instant now, std::string& token);
  // Null if this token, which may be empty, gives no access.
  SessionPtr find(std::string_view token, Instant now);
  SessionPtr remove(std::string_view token);
  [[nodiscard]] size_t count() const { return logins_.size(); }

  // Ends idle sessions, and disconnects idle clients.
  std::vector<std::shared_ptr<void>> sweep(Instant now);
  // Whether a sweep would find nothing, however late it comes.
  [[nodiscard]] bool is_idle() const { return logins_.empty() && failures_.empty() && !common_used_at_; }
  // Disconnects the largest clients until the others fit into the budget. They connect again at their next use.
  std::vector<std::shared_ptr<void>> limit_clients();

 private:
  struct Login {
    SessionPtr session;
    Instant used_at;
  };
  struct Failures {
    Instant since;
    size_t count = 0;
  };

  const Options& options_;
  const SessionPtr common_;
  std::optional<Instant> common_used_at_;  // nothing: it is not connected
  std::string link_token_;
  std::map<std::string, Login> logins_;  // by the hash of the token, so the time of a lookup tells nothing
  std::map<std::string, Failures> failures_;
};

}  // namespace ottla::console
