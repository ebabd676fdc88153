#include "cluster/server/console/logins.h"

#include <algorithm>
#include <utility>

#include "cluster/transport/net/socket.h"
#include "core/access/bearer.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla::console {
namespace {

constexpr size_t kThrottledAddressesMax = 4096;

std::string random_token() {
  uint8_t bytes[24];
  PosixEntropy().fill(bytes);
  return hex_encode(BytesView(bytes, sizeof bytes));
}

std::string hash_of_token(std::string_view token) {
  return std::string(sha2(Sha2::sha256, BytesView::of(token)).view().text());
}

// One client may have all of loopback.
std::string client_network(const std::string& address) {
  return is_loopback(address) ? "loopback" : subnet_of(address);
}

std::string jaas_quoted(std::string_view text) {
  std::string out = "\"";
  for (const char letter : text) out.append(letter == '"' || letter == '\\' ? "\\" : "").push_back(letter);
  return out + "\"";
}

}  // namespace

std::string Credentials::name() const {
  if (token.empty()) return user;
  const size_t first = token.find('.') + 1;
  const auto claims = base64url_decode(token.substr(first, token.find('.', first) - first));
  const auto json = parse_json(claims.value_or(Bytes()).view().text());
  return std::string(json.ok() ? text_member(*json, "sub").value_or("(token)") : "(token)");
}

std::string_view password_mechanism(const Options& options) {
  for (const std::string_view name : {"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}) {
    if (std::ranges::count(options.mechanisms, name) > 0) return name;
  }
  return {};
}

bool takes_tokens(const Options& options) { return std::ranges::count(options.mechanisms, kBearerMechanism) > 0; }

ClientSettings client_settings_for(const Options& options, const Credentials& credentials) {
  const bool has_token = !credentials.token.empty();
  if (has_token ? !takes_tokens(options) : password_mechanism(options).empty())
    throw admin::Error(ErrorCode::invalid_argument,
                       has_token ? "the cluster does not accept tokens" : "the cluster accepts only tokens");
  if (!has_token && (credentials.user.empty() || credentials.password.empty()))
    throw admin::Error(ErrorCode::invalid_argument, "a login needs a user and a password");
  // The client takes the first `password=` that follows a space, also inside quotes. So the user comes first and has none.
  if (credentials.user.find(" password=") != std::string::npos)
    throw admin::Error(ErrorCode::invalid_argument, "this user name cannot be used in a client configuration");
  const std::string jaas = has_token ? "OAuthBearerLoginModule required token=" + jaas_quoted(credentials.token) + ";"
                                     : "LoginModule required username=" + jaas_quoted(credentials.user) +
                                           " password=" + jaas_quoted(credentials.password) + ";";
  ClientSettings settings = *options.cluster;
  if (!settings.set("sasl.mechanism", has_token ? kBearerMechanism : password_mechanism(options)).ok() ||
      !settings.set("sasl.jaas.config", jaas).ok()) {
    throw admin::Error(ErrorCode::invalid_argument, "a client cannot use these credentials");
  }
  return settings;
}

Logins::Logins(const Options& options)
    : options_(options),
      common_(options.mechanisms.empty() ? std::make_shared<Session>(options.cluster, "", options.budget) : nullptr),
      link_token_(options.link == Options::Link::open ? "" : random_token()) {}

bool Logins::accepts_link(std::string_view token) const {
  return options_.link == Options::Link::open || constant_time_equal(BytesView::of(token), BytesView::of(link_token_));
}

bool Logins::count_attempt(const std::string& address, Instant now) {
  const std::string network = client_network(address);
  if (failures_.size() >= kThrottledAddressesMax && !failures_.contains(network))
    failures_.erase(std::ranges::min_element(failures_, {}, [](const auto& each) { return each.second.since; }));
  Failures& failures = failures_[network];
  if (failures.count == 0 || now >= failures.since + kFailureWindow) failures = {now, 0};
  if (failures.count == kFailuresMax) return false;
  ++failures.count;
  return true;
}

void Logins::forgive(const std::string& address) {
  const auto found = failures_.find(client_network(address));
  if (found != failures_.end() && --found->second.count == 0) failures_.erase(found);
}

// The user with most sessions loses the oldest. So nobody can end another user's only session by logging in.
SessionPtr Logins::add(SessionPtr session, Instant now, std::string& token) {
  token = random_token();
  logins_[hash_of_token(token)] = {std::move(session), now};
  if (options_.link == Options::Link::one_time) link_token_ = random_token();
  if (logins_.size() <= options_.sessions_max) return nullptr;
  std::map<std::string_view, int64_t> counts;
  for (const auto& [hash, login] : logins_) ++counts[login.session->user()];
  const auto evicted = std::ranges::min_element(logins_, {}, [&](const auto& each) {
    return std::pair(-counts[each.second.session->user()], each.second.used_at);
  });
  return std::move(logins_.extract(evicted).mapped().session);
}

SessionPtr Logins::find(std::string_view token, Instant now) {
  const auto found = token.empty() ? logins_.end() : logins_.find(hash_of_token(token));
  const bool is_open = options_.link == Options::Link::open && common_ != nullptr;
  const bool is_valid = found != logins_.end() && now < found->second.used_at + kSessionIdleMax;
  if (!is_open && !is_valid) return nullptr;
  if (is_valid) found->second.used_at = now;
  if (common_ == nullptr) return found->second.session;
  common_used_at_ = now;
  return common_;
}

SessionPtr Logins::remove(std::string_view token) {
  auto removed = logins_.extract(hash_of_token(token));
  return removed.empty() ? nullptr : std::move(removed.mapped().session);
}

std::vector<std::shared_ptr<void>> Logins::sweep(Instant now) {
  std::vector<std::shared_ptr<void>> unused;
  std::erase_if(failures_, [now](const auto& each) { return now >= each.second.since + kFailureWindow; });
  for (const auto& [hash, login] : logins_) {
    if (common_ == nullptr && now >= login.used_at + kClientIdleMax) unused.push_back(login.session->disconnect());
  }
  std::erase_if(logins_, [now](const auto& each) { return now >= each.second.used_at + kSessionIdleMax; });
  if (common_used_at_ && now >= *common_used_at_ + kClientIdleMax) {
    unused.push_back(common_->disconnect());
    common_used_at_.reset();
  }
  return unused;
}

std::vector<std::shared_ptr<void>> Logins::limit_clients() {
  std::multimap<size_t, Session*> by_size;
  if (common_ != nullptr) by_size.emplace(common_->memory_size(), common_.get());
  for (const auto& [hash, login] : logins_) {
    if (common_ == nullptr) by_size.emplace(login.session->memory_size(), login.session.get());
  }
  std::vector<std::shared_ptr<void>> unused;
  size_t total = 0;
  for (const auto& [size, session] : by_size) {
    if ((total += size) > options_.budget.idle_clients_size_max) unused.push_back(session->disconnect());
  }
  return unused;
}

}  // namespace ottla::console
