// DescribeCluster (key 60): the brokers or controllers of the cluster, and what the client may do to the cluster.
//
// This API replaces the cluster's authorized operations in Metadata. It says nothing about topics.
//
//   v1  a controller can be asked for the controllers; a broker then returns MISMATCHED_ENDPOINT_TYPE
//   v2  fenced brokers, if requested
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct DescribeClusterRequest {
  static constexpr Api kApi{60, between(0, 2), always};

  bool include_cluster_authorized_operations = false;
  int8_t endpoint_type = 1;  // 1 brokers, 2 controllers
  bool include_fenced_brokers = false;
  bool ottla_include_schema_registry_url = false;
  bool ottla_confirm_no_schemas = false;  // the broker asks the controller before it says that there are none
  bool ottla_include_activity = false;    // needs DESCRIBE on the cluster
  bool ottla_include_metadata_end = false;

  static constexpr auto fields() {
    using M = DescribeClusterRequest;
    return wire::fields(field<&M::include_cluster_authorized_operations>(),
                        field<&M::endpoint_type>(since(1)),
                        field<&M::include_fenced_brokers>(since(2)),
                        field<&M::ottla_include_schema_registry_url>().tagged(kFirstOttlaTag),
                        field<&M::ottla_confirm_no_schemas>().tagged(kFirstOttlaTag + 1),
                        field<&M::ottla_include_activity>().tagged(kFirstOttlaTag + 2),
                        field<&M::ottla_include_metadata_end>().tagged(kFirstOttlaTag + 3));
  }
};

struct DescribeClusterResponse {
  static constexpr Api kApi{60, between(0, 2), always};

  struct Broker {
    int32_t broker_id = 0;
    String host;
    int32_t port = 0;
    Nullable<String> rack;
    bool is_fenced = false;
    String ottla_machine;  // the setting ottla.machine

    static constexpr auto fields() {
      using M = Broker;
      return wire::fields(field<&M::broker_id>(),
                          field<&M::host>(),
                          field<&M::port>(),
                          field<&M::rack>().nullable(),
                          field<&M::is_fenced>(since(2)),
                          field<&M::ottla_machine>().tagged(kFirstOttlaTag));
    }
  };

  // The responding broker's counters since its start, at one time.
  struct Sample {
    int64_t timestamp = 0;
    int64_t bytes_in = 0;
    int64_t bytes_out = 0;
    int64_t records_in = 0;

    static constexpr auto fields() {
      using M = Sample;
      return wire::fields(
          field<&M::timestamp>(), field<&M::bytes_in>(), field<&M::bytes_out>(), field<&M::records_in>());
    }
  };

  // As core/broker/health/activity.h describes it.
  struct Event {
    int64_t timestamp = 0;
    String kind;
    int32_t node_id = -1;
    int32_t partition_count = 0;
    String topic;  // of the first partition; empty if the client may not describe it
    int32_t partition = -1;

    static constexpr auto fields() {
      using M = Event;
      return wire::fields(field<&M::timestamp>(),
                          field<&M::kind>(),
                          field<&M::node_id>(),
                          field<&M::partition_count>(),
                          field<&M::topic>(),
                          field<&M::partition>());
    }
  };

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  Nullable<String> error_message;
  int8_t endpoint_type = 1;  // 1 brokers, 2 controllers
  String cluster_id;
  int32_t controller_id = -1;  // brokers name any live broker, because all of them forward requests; -1: none
  Array<Broker> brokers;
  int32_t cluster_authorized_operations = INT32_MIN;  // one bit for each operation; INT32_MIN: not requested
  String ottla_schema_registry_url;                   // empty: not requested, or this client cannot reach one
  bool ottla_has_schemas = false;                     // something was written to the cluster's registry
  Array<Sample> ottla_samples;                        // the last one is of this moment
  Array<Event> ottla_events;
  int64_t ottla_metadata_end = -1;  // of the metadata that this broker has applied; -1: not requested

  static constexpr auto fields() {
    using M = DescribeClusterResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::error_code>(),
                        field<&M::error_message>().nullable(),
                        field<&M::endpoint_type>(since(1)),
                        field<&M::cluster_id>(),
                        field<&M::controller_id>(),
                        field<&M::brokers>(),
                        field<&M::cluster_authorized_operations>(),
                        field<&M::ottla_schema_registry_url>().tagged(kFirstOttlaTag),
                        field<&M::ottla_has_schemas>().tagged(kFirstOttlaTag + 1),
                        field<&M::ottla_samples>().tagged(kFirstOttlaTag + 2),
                        field<&M::ottla_events>().tagged(kFirstOttlaTag + 3),
                        field<&M::ottla_metadata_end>().tagged(kFirstOttlaTag + 4));
  }
};

}  // namespace ottla::wire
