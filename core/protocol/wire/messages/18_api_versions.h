// ApiVersions (key 18): the APIs and versions that a broker understands. Almost every connection begins with it, before
// the client knows which versions it may use.
//
// This needs two exceptions. If the broker does not know the version, it responds in version 0 with the error
// UNSUPPORTED_VERSION and the versions of this API. And the response header never has tags, so that the client can read
// the response before it knows its version.
//
//   v1   throttle time
//   v2   as v1; a throttled response is sent before the client is muted
//   v3   flexible; the client names its software; features
//   v4   a feature's lowest supported version may be 0 (until v3 such features are left out)
//   v5   the client names the cluster and the node that it wants to reach; if they are wrong, the response is
//        REBOOTSTRAP_REQUIRED
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct ApiVersionsRequest {
  static constexpr Api kApi{18, between(0, 5), since(3)};

  String client_software_name;
  String client_software_version;
  Nullable<String> cluster_id;
  int32_t node_id = -1;

  static constexpr auto fields() {
    using M = ApiVersionsRequest;
    return wire::fields(field<&M::client_software_name>(since(3)),
                        field<&M::client_software_version>(since(3)),
                        field<&M::cluster_id>(since(5)).nullable(),
                        field<&M::node_id>(since(5)));
  }
};

struct ApiVersionsResponse {
  static constexpr Api kApi{18, between(0, 5), since(3)};

  struct ApiVersion {
    int16_t api_key = 0;
    int16_t min_version = 0;
    int16_t max_version = 0;

    static constexpr auto fields() {
      using M = ApiVersion;
      return wire::fields(field<&M::api_key>(), field<&M::min_version>(), field<&M::max_version>());
    }
  };

  struct SupportedFeature {
    String name;
    int16_t min_version = 0;
    int16_t max_version = 0;

    static constexpr auto fields() {
      using M = SupportedFeature;
      return wire::fields(
          field<&M::name>(since(3)), field<&M::min_version>(since(3)), field<&M::max_version>(since(3)));
    }
  };

  struct FinalizedFeature {
    String name;
    int16_t max_version_level = 0;
    int16_t min_version_level = 0;

    static constexpr auto fields() {
      using M = FinalizedFeature;
      return wire::fields(
          field<&M::name>(since(3)), field<&M::max_version_level>(since(3)), field<&M::min_version_level>(since(3)));
    }
  };

  int16_t error_code = 0;
  Array<ApiVersion> api_keys;
  int32_t throttle_time_ms = 0;
  Array<SupportedFeature> supported_features;
  int64_t finalized_features_epoch = -1;  // grows with every change; -1: unknown, and the list below has no meaning
  Array<FinalizedFeature> finalized_features;
  bool zk_migration_ready = false;

  static constexpr auto fields() {
    using M = ApiVersionsResponse;
    return wire::fields(field<&M::error_code>(),
                        field<&M::api_keys>(),
                        field<&M::throttle_time_ms>(since(1)),
                        field<&M::supported_features>(since(3)).tagged(0),
                        field<&M::finalized_features_epoch>(since(3)).tagged(1),
                        field<&M::finalized_features>(since(3)).tagged(2),
                        field<&M::zk_migration_ready>(since(3)).tagged(3));
  }
};

}  // namespace ottla::wire
