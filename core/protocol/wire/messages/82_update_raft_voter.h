// UpdateRaftVoter (key 82): tells the leader of the metadata quorum where one of its voters can be reached, and which
// versions of the quorum it supports. Kafka's voters send it for themselves after a start.
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct UpdateRaftVoterRequest {
  static constexpr Api kApi{82, only(0), always};

  struct Listener {
    String name;
    String host;
    uint16_t port = 0;

    static constexpr auto fields() {
      using M = Listener;
      return wire::fields(field<&M::name>(), field<&M::host>(), field<&M::port>());
    }
  };

  struct KRaftVersionFeature {
    int16_t min_supported_version = 0;
    int16_t max_supported_version = 0;

    static constexpr auto fields() {
      using M = KRaftVersionFeature;
      return wire::fields(field<&M::min_supported_version>(), field<&M::max_supported_version>());
    }
  };

  Nullable<String> cluster_id = "";  // null: do not check
  int32_t current_leader_epoch = 0;  // -1: unknown
  int32_t voter_id = 0;
  Uuid voter_directory_id;
  Array<Listener> listeners;
  KRaftVersionFeature k_raft_version_feature;

  static constexpr auto fields() {
    using M = UpdateRaftVoterRequest;
    return wire::fields(field<&M::cluster_id>().nullable(),
                        field<&M::current_leader_epoch>(),
                        field<&M::voter_id>(),
                        field<&M::voter_directory_id>(),
                        field<&M::listeners>(),
                        field<&M::k_raft_version_feature>());
  }
};

struct UpdateRaftVoterResponse {
  static constexpr Api kApi{82, only(0), always};

  struct CurrentLeader {
    int32_t leader_id = -1;  // -1: unknown
    int32_t leader_epoch = -1;
    String host;
    int32_t port = 0;

    static constexpr auto fields() {
      using M = CurrentLeader;
      return wire::fields(field<&M::leader_id>(), field<&M::leader_epoch>(), field<&M::host>(), field<&M::port>());
    }
  };

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  CurrentLeader current_leader;

  static constexpr auto fields() {
    using M = UpdateRaftVoterResponse;
    return wire::fields(field<&M::throttle_time_ms>(), field<&M::error_code>(), field<&M::current_leader>().tagged(0));
  }
};

}  // namespace ottla::wire
