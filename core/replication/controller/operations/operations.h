// Declares all operations of the controller. The header is private to this module; other modules use the channel.
#pragma once

#include "core/protocol/wire/messages/1007_attach_remote_topic.h"
#include "core/protocol/wire/messages/1008_take_over_remote_topic.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/messages/31_delete_acls.h"
#include "core/protocol/wire/messages/33_alter_configs.h"
#include "core/protocol/wire/messages/37_create_partitions.h"
#include "core/protocol/wire/messages/43_elect_leaders.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"
#include "core/protocol/wire/messages/49_alter_client_quotas.h"
#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"
#include "core/protocol/wire/messages/57_update_features.h"
#include "core/protocol/wire/messages/64_unregister_broker.h"
#include "core/protocol/wire/messages/94_unregister_controller.h"
#include "core/protocol/wire/records/metadata_security.h"
#include "core/replication/controller/operation.h"

namespace ottla::operations {

// These operations handle requests from clients. The views in a response point into the request, the image and the
// operation's arena.
wire::CreateTopicsResponse create_topics(Operation& operation, const wire::CreateTopicsRequest& request);
wire::DeleteTopicsResponse delete_topics(Operation& operation, const wire::DeleteTopicsRequest& request);
wire::CreatePartitionsResponse create_partitions(Operation& operation, const wire::CreatePartitionsRequest& request);
wire::AlterConfigsResponse alter_configs(Operation& operation, const wire::AlterConfigsRequest& request);
wire::IncrementalAlterConfigsResponse incremental_alter_configs(Operation& operation,
                                                                const wire::IncrementalAlterConfigsRequest& request);
wire::UpdateFeaturesResponse update_features(Operation& operation, const wire::UpdateFeaturesRequest& request);
wire::ElectLeadersResponse elect_leaders(Operation& operation, const wire::ElectLeadersRequest& request);
wire::AlterPartitionReassignmentsResponse alter_partition_reassignments(
    Operation& operation, const wire::AlterPartitionReassignmentsRequest& request);
wire::CreateAclsResponse create_acls(Operation& operation, const wire::CreateAclsRequest& request);
wire::DeleteAclsResponse delete_acls(Operation& operation, const wire::DeleteAclsRequest& request);
wire::AlterUserScramCredentialsResponse alter_scram_credentials(Operation& operation,
                                                                const wire::AlterUserScramCredentialsRequest& request);
wire::UnregisterBrokerResponse unregister_broker(Operation& operation, const wire::UnregisterBrokerRequest& request);
wire::UnregisterControllerResponse unregister_controller(Operation& operation,
                                                         const wire::UnregisterControllerRequest& request);
wire::AlterClientQuotasResponse alter_client_quotas(Operation& operation,
                                                    const wire::AlterClientQuotasRequest& request);
wire::AttachRemoteTopicResponse attach_remote_topic(Operation& operation,
                                                    const wire::AttachRemoteTopicRequest& request);
wire::TakeOverRemoteTopicResponse take_over_remote_topic(Operation& operation,
                                                         const wire::TakeOverRemoteTopicRequest& request);

// These operations handle requests from brokers. Each puts either an error or its result (`what`) into the response.
void register_broker(Operation& operation, const RegisterBroker& request, ControllerResponse& response);
void broker_heartbeat(Operation& operation, const BrokerHeartbeat& request, ControllerResponse& response);
void alter_partition(Operation& operation, const AlterPartition& request, ControllerResponse& response);
void allocate_producer_ids(Operation& operation, const AllocateProducerIds& request, ControllerResponse& response);
// `request` is an encoded RemoteLogChange.
void change_remote_log(Operation& operation, BytesView request, ControllerResponse& response);

// Adds the records that remove the topics that delete_topics() has chosen, as many as fit in one step.
void remove_topics(Operation& operation);
// Adds the records that fence a broker, unless it is fenced already.
void fence_broker(Operation& operation, BrokerId broker);
void force_leader(Operation& operation, const ForcedElection& election);
// Does the periodic work on the partitions of a cluster with several brokers. With `rebalance`, it also elects
// preferred leaders.
void reconcile_partitions(Operation& operation, bool rebalance);
// Adds the first records of an empty metadata log.
void bootstrap(Operation& operation);
void make_secure(Operation& operation, const AdminCredentials& admin);
// Converts a SCRAM credential to its metadata record. The record points into the arguments.
wire::UserScramCredentialRecord credential_record(std::string_view user, ScramMechanism mechanism,
                                                  const ScramCredential& credential);

}  // namespace ottla::operations
