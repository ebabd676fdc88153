// The settings of a client, by Kafka's names. One client serves producers and consumers, so it takes the settings of
// both.
//
// A setting that is given takes effect, or is refused. A value that describes what the client does anyway passes.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/client.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// How a client reaches a schema registry.
struct ClientRegistryOptions {
  struct Credentials {
    std::optional<std::string> user{};  // without one, the secret is a bearer token
    std::string secret{};
    std::optional<TokenEndpoint> token_endpoint{};  // in place of the secret
  };

  std::string urls{};  // separated by commas; empty: the cluster names its own
  std::optional<Credentials> credentials{};
  std::string truststore{};  // a file
  // Those of the Kafka connection:
  std::optional<Credentials> cluster_credentials{};
  std::optional<ClientNetwork::Encryption> cluster_encryption{};

  // Whether the cluster must name its registry. One of the URLs may be that one, and then gets its credentials.
  [[nodiscard]] bool needs_cluster() const {
    return urls.empty() || (!credentials && (cluster_credentials || cluster_encryption));
  }
};

class ClientSettings {
 public:
  // Fails if no client has this setting, or the value is invalid or refused. For a librdkafka name the error gives
  // Kafka's.
  Result<void, SettingError> set(std::string_view name, std::string_view value);
  // Fails if one setting would keep another from taking effect, or one that is needed is missing.
  [[nodiscard]] Result<void, SettingError> check() const;
  [[nodiscard]] bool is_set(std::string_view name) const;

  // For settings that passed check().
  [[nodiscard]] Client::Options client() const;
  [[nodiscard]] ProducerOptions producer() const;
  [[nodiscard]] FetcherOptions fetcher() const;
  // The consumer's settings. The group, the topics, the member id and the clock are still to be set.
  [[nodiscard]] GroupConsumerOptions group_consumer() const;
  // group.id: the group of a consumer that is opened without one. It may be empty.
  [[nodiscard]] std::string default_group() const;
  // max.block.ms: how long a send may wait for buffer space and metadata.
  [[nodiscard]] Duration block_max() const;
  [[nodiscard]] Duration transaction_timeout() const;
  // How many records a consumer returns at once.
  [[nodiscard]] size_t poll_records_max() const;
  // It needs no bootstrap.servers.
  [[nodiscard]] Result<ClientRegistryOptions, SettingError> registry() const;

 private:
  // Whether the setting has another value than its default.
  [[nodiscard]] bool is_changed(std::string_view name) const;
  [[nodiscard]] Result<void, SettingError> check_backoffs() const;
  [[nodiscard]] Result<void, SettingError> check_producer() const;
  [[nodiscard]] Result<void, SettingError> check_group() const;
  [[nodiscard]] Result<void, SettingError> check_security() const;
  [[nodiscard]] Result<void, SettingError> check_tokens() const;
  // The backoff of a part of the client whose own is `usual`.
  [[nodiscard]] Duration retry_backoff(Duration usual) const;
  [[nodiscard]] std::optional<TokenEndpoint> token_endpoint() const;
  void configure_security(Client::Options& options) const;

  SettingValues producer_{SettingScope::producer, SettingProfile::node};
  SettingValues consumer_{SettingScope::consumer, SettingProfile::node};
};

}  // namespace ottla
