/* The baseline of the stable ABI: every stable type, function and constant that a program may have compiled in.
 *
 * The stable ABI only grows (convention 10 in ottla.h). If a row no longer compiles, existing programs would break, so
 * never change or remove a row. Append rows for additions, under a SINCE with the version that adds them. Provisional
 * names have no rows. baseline_test.py compiles this file, and checks that it covers all other names and symbols. */
#include <ottla/ottla.h>

/* Compares types without calling anything. Const counts too, because a caller in C++ would notice a change. */
#define SAME_TYPE(name, value, type) \
  _Static_assert(_Generic((value), type: 1, default: 0), #name " has changed its type")

#define SIGNATURE(function, result, ...) SAME_TYPE(function, &(function), result (*)(__VA_ARGS__))
#define CALLBACK(name, result, ...)      SAME_TYPE(name, (name)0, result (*)(__VA_ARGS__))
#define HANDLE(name)                     SAME_TYPE(name, (name*)0, struct name*)
#define CONSTANT(name, value)            _Static_assert((name) == (value), #name " has changed its value")

/* The symbol version of the functions that follow. */
#define SINCE(version) _Static_assert(1, #version)

SINCE(0.1);

HANDLE(ottla_error);
HANDLE(ottla_options);
HANDLE(ottla_cluster);
HANDLE(ottla_queue);
HANDLE(ottla_events);
HANDLE(ottla_client);
HANDLE(ottla_producer);
HANDLE(ottla_consumer);
HANDLE(ottla_batch);
HANDLE(ottla_reader);

CALLBACK(ottla_log_callback, void, void*, int32_t, const char*);

SIGNATURE(ottla_version, const char*, void);
SIGNATURE(ottla_version_number, int32_t, void);

SIGNATURE(ottla_error_code, int32_t, const ottla_error*);
SIGNATURE(ottla_error_name, const char*, const ottla_error*);
SIGNATURE(ottla_error_message, const char*, const ottla_error*);
SIGNATURE(ottla_error_is_retriable, bool, const ottla_error*);
SIGNATURE(ottla_error_is_fatal, bool, const ottla_error*);
SIGNATURE(ottla_error_is_abortable, bool, const ottla_error*);
SIGNATURE(ottla_error_destroy, void, ottla_error*);

SIGNATURE(ottla_code_count, size_t, void);
SIGNATURE(ottla_code_at, int32_t, size_t);
SIGNATURE(ottla_code_name, const char*, int32_t);
SIGNATURE(ottla_code_description, const char*, int32_t);
SIGNATURE(ottla_code_is_retriable, bool, int32_t);
SIGNATURE(ottla_code_is_fatal, bool, int32_t);
SIGNATURE(ottla_code_is_abortable, bool, int32_t);

SIGNATURE(ottla_options_create, ottla_options*, void);
SIGNATURE(ottla_options_set, ottla_error*, ottla_options*, const char*, const char*);
SIGNATURE(ottla_options_set_log, ottla_error*, ottla_options*, void (*)(void*, int32_t, const char*), void*);
SIGNATURE(ottla_options_set_log_queue, ottla_error*, ottla_options*, ottla_queue*);
SIGNATURE(ottla_options_set_node_count, ottla_error*, ottla_options*, int32_t);
SIGNATURE(ottla_options_destroy, void, ottla_options*);
SIGNATURE(ottla_setting_exists, bool, const char*, const char*);
SIGNATURE(ottla_setting_is_list, bool, const char*, const char*);

SIGNATURE(ottla_cluster_open, ottla_error*, const ottla_options*, ottla_cluster**);
SIGNATURE(ottla_cluster_bootstrap_servers, ottla_error*, const ottla_cluster*, const char**);
SIGNATURE(ottla_cluster_data_directory, ottla_error*, const ottla_cluster*, const char**);
SIGNATURE(ottla_cluster_schema_registry_url, ottla_error*, ottla_cluster*, const char**);
SIGNATURE(ottla_cluster_kill_node, ottla_error*, ottla_cluster*, int32_t);
SIGNATURE(ottla_cluster_start_node, ottla_error*, ottla_cluster*, int32_t);
SIGNATURE(ottla_cluster_stop_node, ottla_error*, ottla_cluster*, int32_t);
SIGNATURE(ottla_cluster_rolling_restart, ottla_error*, ottla_cluster*, int64_t);
SIGNATURE(ottla_cluster_add_node, ottla_error*, ottla_cluster*, int64_t, int32_t*);
SIGNATURE(ottla_cluster_controller, ottla_error*, ottla_cluster*, int64_t, int32_t*);
SIGNATURE(ottla_cluster_pause_node, ottla_error*, ottla_cluster*, int32_t);
SIGNATURE(ottla_cluster_resume_node, ottla_error*, ottla_cluster*, int32_t);
SIGNATURE(ottla_cluster_node_state, ottla_error*, ottla_cluster*, int32_t, int32_t*);
SIGNATURE(ottla_cluster_cut_link, ottla_error*, ottla_cluster*, int32_t, int32_t);
SIGNATURE(ottla_cluster_heal_link, ottla_error*, ottla_cluster*, int32_t, int32_t);
SIGNATURE(ottla_cluster_wait, ottla_error*, ottla_cluster*, int64_t);
SIGNATURE(ottla_cluster_close, ottla_error*, ottla_cluster*);
SIGNATURE(ottla_cluster_destroy, void, ottla_cluster*);

SIGNATURE(ottla_queue_open, ottla_error*, size_t, ottla_queue**);
SIGNATURE(ottla_queue_fd, ottla_error*, ottla_queue*, int32_t*);
SIGNATURE(ottla_queue_poll, ottla_error*, ottla_queue*, int64_t, ottla_events**);
SIGNATURE(ottla_queue_dropped_count, ottla_error*, const ottla_queue*, size_t*);
SIGNATURE(ottla_queue_destroy, void, ottla_queue*);

SIGNATURE(ottla_events_count, size_t, const ottla_events*);
SIGNATURE(ottla_events_tags, const uint64_t*, const ottla_events*);
SIGNATURE(ottla_events_codes, const int32_t*, const ottla_events*);
SIGNATURE(ottla_events_partitions, const int32_t*, const ottla_events*);
SIGNATURE(ottla_events_offsets, const int64_t*, const ottla_events*);
SIGNATURE(ottla_events_text, const char*, const ottla_events*, size_t);
SIGNATURE(ottla_events_may_be_stored, bool, const ottla_events*, size_t);
SIGNATURE(ottla_events_destroy, void, ottla_events*);

SIGNATURE(ottla_client_open, ottla_error*, const ottla_options*, ottla_client**);
SIGNATURE(ottla_client_connect, ottla_error*, ottla_client*, int64_t);
SIGNATURE(ottla_client_admin, ottla_error*, ottla_client*, const char*, const char*, int64_t, ottla_queue*, uint64_t);
SIGNATURE(ottla_client_request, ottla_error*, ottla_client*, const char*, const char*, const char*, int64_t,
          ottla_queue*, uint64_t);
SIGNATURE(ottla_client_destroy, void, ottla_client*);

SIGNATURE(ottla_producer_open, ottla_error*, ottla_client*, ottla_queue*, ottla_producer**);
SIGNATURE(ottla_producer_open_transactional, ottla_error*, ottla_client*, ottla_queue*, const char*, uint64_t,
          ottla_producer**);
SIGNATURE(ottla_producer_begin_transaction, ottla_error*, ottla_producer*);
SIGNATURE(ottla_client_notify_connected, ottla_error*, ottla_client*, ottla_queue*, uint64_t);
SIGNATURE(ottla_producer_notify_writable, ottla_error*, ottla_producer*, ottla_queue*, uint64_t);
SIGNATURE(ottla_producer_send_offsets_to_transaction, ottla_error*, ottla_producer*, ottla_consumer*);
SIGNATURE(ottla_producer_commit_transaction, ottla_error*, ottla_producer*);
SIGNATURE(ottla_producer_abort_transaction, ottla_error*, ottla_producer*);
SIGNATURE(ottla_producer_commit_transaction_async, ottla_error*, ottla_producer*, uint64_t);
SIGNATURE(ottla_producer_abort_transaction_async, ottla_error*, ottla_producer*, uint64_t);
SIGNATURE(ottla_producer_send, ottla_error*, ottla_producer*, const char*, int32_t, int64_t, const void*, size_t,
          const void*, size_t, int64_t, uint64_t);
SIGNATURE(ottla_producer_send_many, ottla_error*, ottla_producer*, const char*, int32_t, size_t, const void* const*,
          const size_t*, const void* const*, const size_t*, int64_t, uint64_t, size_t*);
SIGNATURE(ottla_producer_send_with_headers, ottla_error*, ottla_producer*, const char*, int32_t, int64_t, const void*,
          size_t, const void*, size_t, size_t, const char* const*, const void* const*, const size_t*, int64_t,
          uint64_t);
SIGNATURE(ottla_producer_flush, ottla_error*, ottla_producer*, int64_t);
SIGNATURE(ottla_producer_start_flush, ottla_error*, ottla_producer*);
SIGNATURE(ottla_producer_last_error, ottla_error*, ottla_producer*, const char*);
SIGNATURE(ottla_producer_destroy, void, ottla_producer*);
SIGNATURE(ottla_producer_send_group_offset_to_transaction, ottla_error*, ottla_producer*, const char*, const char*,
          int32_t, int64_t);

SIGNATURE(ottla_reader_open, ottla_error*, ottla_client*, bool, ottla_reader**);
SIGNATURE(ottla_reader_add, ottla_error*, ottla_reader*, const char*, int32_t, int64_t, int64_t);
SIGNATURE(ottla_reader_notify_readable, ottla_error*, ottla_reader*, ottla_queue*, uint64_t);
SIGNATURE(ottla_reader_poll, ottla_error*, ottla_reader*, int64_t, ottla_batch**, bool*);
SIGNATURE(ottla_reader_destroy, void, ottla_reader*);

SIGNATURE(ottla_consumer_open, ottla_error*, ottla_client*, const char*, size_t, const char* const*, bool,
          ottla_consumer**);
SIGNATURE(ottla_consumer_poll, ottla_error*, ottla_consumer*, size_t, int64_t, ottla_batch**, bool*);
SIGNATURE(ottla_consumer_advance, ottla_error*, ottla_consumer*);
SIGNATURE(ottla_consumer_has_processed, ottla_error*, ottla_consumer*, bool*);
SIGNATURE(ottla_consumer_ack_processed, ottla_error*, ottla_consumer*);
SIGNATURE(ottla_consumer_rewind, ottla_error*, ottla_consumer*, bool);
SIGNATURE(ottla_consumer_is_assignment_valid, ottla_error*, ottla_consumer*, bool*);
SIGNATURE(ottla_consumer_store_offset, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_consumer_mark_committed, ottla_error*, ottla_consumer*);
SIGNATURE(ottla_consumer_ack, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_consumer_commit_acked, ottla_error*, ottla_consumer*, int64_t);
SIGNATURE(ottla_consumer_notify_readable, ottla_error*, ottla_consumer*, ottla_queue*, uint64_t);
SIGNATURE(ottla_consumer_commit_acked_async, ottla_error*, ottla_consumer*, int64_t, ottla_queue*, uint64_t);
SIGNATURE(ottla_consumer_close_async, ottla_error*, ottla_consumer*, ottla_queue*, uint64_t);
SIGNATURE(ottla_consumer_close, ottla_error*, ottla_consumer*);
SIGNATURE(ottla_consumer_create, ottla_error*, ottla_client*, const char*, bool, ottla_consumer**);
SIGNATURE(ottla_consumer_subscribe, ottla_error*, ottla_consumer*, size_t, const char* const*);
SIGNATURE(ottla_consumer_subscribe_pattern, ottla_error*, ottla_consumer*, const char*);
SIGNATURE(ottla_consumer_assign, ottla_error*, ottla_consumer*, size_t, const char* const*, const int32_t*);
SIGNATURE(ottla_consumer_poll_rebalance, ottla_error*, ottla_consumer*, ottla_events**);
SIGNATURE(ottla_consumer_seek, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_consumer_seek_to_timestamp, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_consumer_pause, ottla_error*, ottla_consumer*, const char*, int32_t);
SIGNATURE(ottla_consumer_resume, ottla_error*, ottla_consumer*, const char*, int32_t);
SIGNATURE(ottla_consumer_position_async, ottla_error*, ottla_consumer*, const char*, int32_t, ottla_queue*, uint64_t);
SIGNATURE(ottla_consumer_commit_offset_async, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t,
          ottla_queue*, uint64_t);
SIGNATURE(ottla_consumer_destroy, void, ottla_consumer*);

SIGNATURE(ottla_batch_count, size_t, const ottla_batch*);
SIGNATURE(ottla_batch_topic, const char*, const ottla_batch*);
SIGNATURE(ottla_batch_partition, int32_t, const ottla_batch*);
SIGNATURE(ottla_batch_offsets, const int64_t*, const ottla_batch*);
SIGNATURE(ottla_batch_timestamps, const int64_t*, const ottla_batch*);
SIGNATURE(ottla_batch_keys, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_values, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_header_bounds, const int64_t*, const ottla_batch*);
SIGNATURE(ottla_batch_header_names, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_header_values, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_destroy, void, ottla_batch*);

CONSTANT(OTTLA_LOG_DEBUG, 0);
CONSTANT(OTTLA_LOG_INFO, 1);
CONSTANT(OTTLA_LOG_WARN, 2);
CONSTANT(OTTLA_LOG_ERROR, 3);
CONSTANT(OTTLA_NODE_RUNNING, 1);
CONSTANT(OTTLA_NODE_PAUSED, 2);
CONSTANT(OTTLA_NODE_KILLED, 3);
CONSTANT(OTTLA_NODE_STOPPED, 4);
CONSTANT(OTTLA_PARTITION_ASSIGNED, 1);
CONSTANT(OTTLA_PARTITION_REVOKED, 2);
CONSTANT(OTTLA_PARTITION_LOST, 3);
CONSTANT(OTTLA_TIMESTAMP_LATEST, -1);
CONSTANT(OTTLA_TIMESTAMP_EARLIEST, -2);

CONSTANT(OTTLA_ERROR_UNKNOWN_SERVER_ERROR, -1);
CONSTANT(OTTLA_ERROR_NONE, 0);
CONSTANT(OTTLA_ERROR_OFFSET_OUT_OF_RANGE, 1);
CONSTANT(OTTLA_ERROR_CORRUPT_MESSAGE, 2);
CONSTANT(OTTLA_ERROR_UNKNOWN_TOPIC_OR_PARTITION, 3);
CONSTANT(OTTLA_ERROR_INVALID_FETCH_SIZE, 4);
CONSTANT(OTTLA_ERROR_LEADER_NOT_AVAILABLE, 5);
CONSTANT(OTTLA_ERROR_NOT_LEADER_OR_FOLLOWER, 6);
CONSTANT(OTTLA_ERROR_REQUEST_TIMED_OUT, 7);
CONSTANT(OTTLA_ERROR_BROKER_NOT_AVAILABLE, 8);
CONSTANT(OTTLA_ERROR_REPLICA_NOT_AVAILABLE, 9);
CONSTANT(OTTLA_ERROR_MESSAGE_TOO_LARGE, 10);
CONSTANT(OTTLA_ERROR_STALE_CONTROLLER_EPOCH, 11);
CONSTANT(OTTLA_ERROR_OFFSET_METADATA_TOO_LARGE, 12);
CONSTANT(OTTLA_ERROR_NETWORK_EXCEPTION, 13);
CONSTANT(OTTLA_ERROR_COORDINATOR_LOAD_IN_PROGRESS, 14);
CONSTANT(OTTLA_ERROR_COORDINATOR_NOT_AVAILABLE, 15);
CONSTANT(OTTLA_ERROR_NOT_COORDINATOR, 16);
CONSTANT(OTTLA_ERROR_INVALID_TOPIC_EXCEPTION, 17);
CONSTANT(OTTLA_ERROR_RECORD_LIST_TOO_LARGE, 18);
CONSTANT(OTTLA_ERROR_NOT_ENOUGH_REPLICAS, 19);
CONSTANT(OTTLA_ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND, 20);
CONSTANT(OTTLA_ERROR_INVALID_REQUIRED_ACKS, 21);
CONSTANT(OTTLA_ERROR_ILLEGAL_GENERATION, 22);
CONSTANT(OTTLA_ERROR_INCONSISTENT_GROUP_PROTOCOL, 23);
CONSTANT(OTTLA_ERROR_INVALID_GROUP_ID, 24);
CONSTANT(OTTLA_ERROR_UNKNOWN_MEMBER_ID, 25);
CONSTANT(OTTLA_ERROR_INVALID_SESSION_TIMEOUT, 26);
CONSTANT(OTTLA_ERROR_REBALANCE_IN_PROGRESS, 27);
CONSTANT(OTTLA_ERROR_INVALID_COMMIT_OFFSET_SIZE, 28);
CONSTANT(OTTLA_ERROR_TOPIC_AUTHORIZATION_FAILED, 29);
CONSTANT(OTTLA_ERROR_GROUP_AUTHORIZATION_FAILED, 30);
CONSTANT(OTTLA_ERROR_CLUSTER_AUTHORIZATION_FAILED, 31);
CONSTANT(OTTLA_ERROR_INVALID_TIMESTAMP, 32);
CONSTANT(OTTLA_ERROR_UNSUPPORTED_SASL_MECHANISM, 33);
CONSTANT(OTTLA_ERROR_ILLEGAL_SASL_STATE, 34);
CONSTANT(OTTLA_ERROR_UNSUPPORTED_VERSION, 35);
CONSTANT(OTTLA_ERROR_TOPIC_ALREADY_EXISTS, 36);
CONSTANT(OTTLA_ERROR_INVALID_PARTITIONS, 37);
CONSTANT(OTTLA_ERROR_INVALID_REPLICATION_FACTOR, 38);
CONSTANT(OTTLA_ERROR_INVALID_REPLICA_ASSIGNMENT, 39);
CONSTANT(OTTLA_ERROR_INVALID_CONFIG, 40);
CONSTANT(OTTLA_ERROR_NOT_CONTROLLER, 41);
CONSTANT(OTTLA_ERROR_INVALID_REQUEST, 42);
CONSTANT(OTTLA_ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT, 43);
CONSTANT(OTTLA_ERROR_POLICY_VIOLATION, 44);
CONSTANT(OTTLA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, 45);
CONSTANT(OTTLA_ERROR_DUPLICATE_SEQUENCE_NUMBER, 46);
CONSTANT(OTTLA_ERROR_INVALID_PRODUCER_EPOCH, 47);
CONSTANT(OTTLA_ERROR_INVALID_TXN_STATE, 48);
CONSTANT(OTTLA_ERROR_INVALID_PRODUCER_ID_MAPPING, 49);
CONSTANT(OTTLA_ERROR_INVALID_TRANSACTION_TIMEOUT, 50);
CONSTANT(OTTLA_ERROR_CONCURRENT_TRANSACTIONS, 51);
CONSTANT(OTTLA_ERROR_TRANSACTION_COORDINATOR_FENCED, 52);
CONSTANT(OTTLA_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, 53);
CONSTANT(OTTLA_ERROR_SECURITY_DISABLED, 54);
CONSTANT(OTTLA_ERROR_OPERATION_NOT_ATTEMPTED, 55);
CONSTANT(OTTLA_ERROR_KAFKA_STORAGE_ERROR, 56);
CONSTANT(OTTLA_ERROR_LOG_DIR_NOT_FOUND, 57);
CONSTANT(OTTLA_ERROR_SASL_AUTHENTICATION_FAILED, 58);
CONSTANT(OTTLA_ERROR_UNKNOWN_PRODUCER_ID, 59);
CONSTANT(OTTLA_ERROR_REASSIGNMENT_IN_PROGRESS, 60);
CONSTANT(OTTLA_ERROR_DELEGATION_TOKEN_AUTH_DISABLED, 61);
CONSTANT(OTTLA_ERROR_DELEGATION_TOKEN_NOT_FOUND, 62);
CONSTANT(OTTLA_ERROR_DELEGATION_TOKEN_OWNER_MISMATCH, 63);
CONSTANT(OTTLA_ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, 64);
CONSTANT(OTTLA_ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED, 65);
CONSTANT(OTTLA_ERROR_DELEGATION_TOKEN_EXPIRED, 66);
CONSTANT(OTTLA_ERROR_INVALID_PRINCIPAL_TYPE, 67);
CONSTANT(OTTLA_ERROR_NON_EMPTY_GROUP, 68);
CONSTANT(OTTLA_ERROR_GROUP_ID_NOT_FOUND, 69);
CONSTANT(OTTLA_ERROR_FETCH_SESSION_ID_NOT_FOUND, 70);
CONSTANT(OTTLA_ERROR_INVALID_FETCH_SESSION_EPOCH, 71);
CONSTANT(OTTLA_ERROR_LISTENER_NOT_FOUND, 72);
CONSTANT(OTTLA_ERROR_TOPIC_DELETION_DISABLED, 73);
CONSTANT(OTTLA_ERROR_FENCED_LEADER_EPOCH, 74);
CONSTANT(OTTLA_ERROR_UNKNOWN_LEADER_EPOCH, 75);
CONSTANT(OTTLA_ERROR_UNSUPPORTED_COMPRESSION_TYPE, 76);
CONSTANT(OTTLA_ERROR_STALE_BROKER_EPOCH, 77);
CONSTANT(OTTLA_ERROR_OFFSET_NOT_AVAILABLE, 78);
CONSTANT(OTTLA_ERROR_MEMBER_ID_REQUIRED, 79);
CONSTANT(OTTLA_ERROR_PREFERRED_LEADER_NOT_AVAILABLE, 80);
CONSTANT(OTTLA_ERROR_GROUP_MAX_SIZE_REACHED, 81);
CONSTANT(OTTLA_ERROR_FENCED_INSTANCE_ID, 82);
CONSTANT(OTTLA_ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE, 83);
CONSTANT(OTTLA_ERROR_ELECTION_NOT_NEEDED, 84);
CONSTANT(OTTLA_ERROR_NO_REASSIGNMENT_IN_PROGRESS, 85);
CONSTANT(OTTLA_ERROR_GROUP_SUBSCRIBED_TO_TOPIC, 86);
CONSTANT(OTTLA_ERROR_INVALID_RECORD, 87);
CONSTANT(OTTLA_ERROR_UNSTABLE_OFFSET_COMMIT, 88);
CONSTANT(OTTLA_ERROR_THROTTLING_QUOTA_EXCEEDED, 89);
CONSTANT(OTTLA_ERROR_PRODUCER_FENCED, 90);
CONSTANT(OTTLA_ERROR_RESOURCE_NOT_FOUND, 91);
CONSTANT(OTTLA_ERROR_DUPLICATE_RESOURCE, 92);
CONSTANT(OTTLA_ERROR_UNACCEPTABLE_CREDENTIAL, 93);
CONSTANT(OTTLA_ERROR_INCONSISTENT_VOTER_SET, 94);
CONSTANT(OTTLA_ERROR_INVALID_UPDATE_VERSION, 95);
CONSTANT(OTTLA_ERROR_FEATURE_UPDATE_FAILED, 96);
CONSTANT(OTTLA_ERROR_PRINCIPAL_DESERIALIZATION_FAILURE, 97);
CONSTANT(OTTLA_ERROR_SNAPSHOT_NOT_FOUND, 98);
CONSTANT(OTTLA_ERROR_POSITION_OUT_OF_RANGE, 99);
CONSTANT(OTTLA_ERROR_UNKNOWN_TOPIC_ID, 100);
CONSTANT(OTTLA_ERROR_DUPLICATE_BROKER_REGISTRATION, 101);
CONSTANT(OTTLA_ERROR_BROKER_ID_NOT_REGISTERED, 102);
CONSTANT(OTTLA_ERROR_INCONSISTENT_TOPIC_ID, 103);
CONSTANT(OTTLA_ERROR_INCONSISTENT_CLUSTER_ID, 104);
CONSTANT(OTTLA_ERROR_TRANSACTIONAL_ID_NOT_FOUND, 105);
CONSTANT(OTTLA_ERROR_FETCH_SESSION_TOPIC_ID_ERROR, 106);
CONSTANT(OTTLA_ERROR_INELIGIBLE_REPLICA, 107);
CONSTANT(OTTLA_ERROR_NEW_LEADER_ELECTED, 108);
CONSTANT(OTTLA_ERROR_OFFSET_MOVED_TO_TIERED_STORAGE, 109);
CONSTANT(OTTLA_ERROR_FENCED_MEMBER_EPOCH, 110);
CONSTANT(OTTLA_ERROR_UNRELEASED_INSTANCE_ID, 111);
CONSTANT(OTTLA_ERROR_UNSUPPORTED_ASSIGNOR, 112);
CONSTANT(OTTLA_ERROR_STALE_MEMBER_EPOCH, 113);
CONSTANT(OTTLA_ERROR_MISMATCHED_ENDPOINT_TYPE, 114);
CONSTANT(OTTLA_ERROR_UNSUPPORTED_ENDPOINT_TYPE, 115);
CONSTANT(OTTLA_ERROR_UNKNOWN_CONTROLLER_ID, 116);
CONSTANT(OTTLA_ERROR_UNKNOWN_SUBSCRIPTION_ID, 117);
CONSTANT(OTTLA_ERROR_TELEMETRY_TOO_LARGE, 118);
CONSTANT(OTTLA_ERROR_INVALID_REGISTRATION, 119);
CONSTANT(OTTLA_ERROR_TRANSACTION_ABORTABLE, 120);
CONSTANT(OTTLA_ERROR_INVALID_RECORD_STATE, 121);
CONSTANT(OTTLA_ERROR_SHARE_SESSION_NOT_FOUND, 122);
CONSTANT(OTTLA_ERROR_INVALID_SHARE_SESSION_EPOCH, 123);
CONSTANT(OTTLA_ERROR_FENCED_STATE_EPOCH, 124);
CONSTANT(OTTLA_ERROR_INVALID_VOTER_KEY, 125);
CONSTANT(OTTLA_ERROR_DUPLICATE_VOTER, 126);
CONSTANT(OTTLA_ERROR_VOTER_NOT_FOUND, 127);
CONSTANT(OTTLA_ERROR_INVALID_REGULAR_EXPRESSION, 128);
CONSTANT(OTTLA_ERROR_REBOOTSTRAP_REQUIRED, 129);
CONSTANT(OTTLA_ERROR_STREAMS_INVALID_TOPOLOGY, 130);
CONSTANT(OTTLA_ERROR_STREAMS_INVALID_TOPOLOGY_EPOCH, 131);
CONSTANT(OTTLA_ERROR_STREAMS_TOPOLOGY_FENCED, 132);
CONSTANT(OTTLA_ERROR_SHARE_SESSION_LIMIT_REACHED, 133);
CONSTANT(OTTLA_ERROR_GROUP_DELETION_FAILED, 134);
CONSTANT(OTTLA_ERROR_STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED, 135);
CONSTANT(OTTLA_ERROR_CONTROLLER_ID_NOT_REGISTERED, 136);
CONSTANT(OTTLA_ERROR_TRANSPORT, -101);
CONSTANT(OTTLA_ERROR_TIMED_OUT, -102);
CONSTANT(OTTLA_ERROR_CLOSED, -103);
CONSTANT(OTTLA_ERROR_QUEUE_FULL, -104);
CONSTANT(OTTLA_ERROR_INVALID_ARGUMENT, -105);
CONSTANT(OTTLA_ERROR_INVALID_STATE, -106);
CONSTANT(OTTLA_ERROR_UNKNOWN_SETTING, -107);
CONSTANT(OTTLA_ERROR_BAD_SETTING, -108);
CONSTANT(OTTLA_ERROR_UNSUPPORTED_SETTING, -109);
CONSTANT(OTTLA_ERROR_MALFORMED, -110);
CONSTANT(OTTLA_ERROR_NO_SUCH_FILE, -111);
CONSTANT(OTTLA_ERROR_DISK_FAILED, -112);
CONSTANT(OTTLA_ERROR_DISK_FULL, -113);
CONSTANT(OTTLA_ERROR_DIRECTORY_IN_USE, -114);
CONSTANT(OTTLA_ERROR_ADDRESS_IN_USE, -115);
CONSTANT(OTTLA_ERROR_OUT_OF_RESOURCES, -116);
