/* Every function of ottla.h with its type, and every number that callers compile in. Together with the names in
 * ottla.map this is the whole binary interface, because no structure and no enum crosses the boundary.
 *
 * If a row no longer compiles, programs that are already built would break. So add rows, but never change one
 * (convention 10). abi_test.py checks that every function has a row. */
#include <ottla/ottla.h>

/* Compares the types without calling anything. Const counts too, because a caller in C++ would notice a change. */
#define SIGNATURE(function, result, ...) \
  _Static_assert(_Generic(&(function), result(*)(__VA_ARGS__) : 1, default : 0), #function " has another type")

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
SIGNATURE(ottla_options_set_node_count, ottla_error*, ottla_options*, int32_t);
SIGNATURE(ottla_options_destroy, void, ottla_options*);

SIGNATURE(ottla_cluster_open, ottla_error*, const ottla_options*, ottla_cluster**);
SIGNATURE(ottla_cluster_bootstrap_servers, ottla_error*, const ottla_cluster*, const char**);
SIGNATURE(ottla_cluster_data_directory, ottla_error*, const ottla_cluster*, const char**);
SIGNATURE(ottla_cluster_kill_node, ottla_error*, ottla_cluster*, int32_t);
SIGNATURE(ottla_cluster_start_node, ottla_error*, ottla_cluster*, int32_t);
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
SIGNATURE(ottla_queue_destroy, void, ottla_queue*);

SIGNATURE(ottla_events_count, size_t, const ottla_events*);
SIGNATURE(ottla_events_tags, const uint64_t*, const ottla_events*);
SIGNATURE(ottla_events_codes, const int32_t*, const ottla_events*);
SIGNATURE(ottla_events_partitions, const int32_t*, const ottla_events*);
SIGNATURE(ottla_events_offsets, const int64_t*, const ottla_events*);
SIGNATURE(ottla_events_text, const char*, const ottla_events*, size_t);
SIGNATURE(ottla_events_destroy, void, ottla_events*);

SIGNATURE(ottla_client_open, ottla_error*, const ottla_options*, ottla_client**);
SIGNATURE(ottla_client_connect, ottla_error*, ottla_client*, int64_t);
SIGNATURE(ottla_client_request, ottla_error*, ottla_client*, const char*, const char*, const char*, int64_t, ottla_queue*,
          uint64_t);
SIGNATURE(ottla_client_destroy, void, ottla_client*);

SIGNATURE(ottla_producer_open, ottla_error*, ottla_client*, ottla_queue*, ottla_producer**);
SIGNATURE(ottla_producer_open_transactional, ottla_error*, ottla_client*, ottla_queue*, const char*, uint64_t,
          ottla_producer**);
SIGNATURE(ottla_producer_begin_transaction, ottla_error*, ottla_producer*);
SIGNATURE(ottla_client_notify_connected, ottla_error*, ottla_client*, ottla_queue*, uint64_t);
SIGNATURE(ottla_producer_notify_writable, ottla_error*, ottla_producer*, ottla_queue*, uint64_t);
SIGNATURE(ottla_producer_send_offset_to_transaction, ottla_error*, ottla_producer*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_producer_commit_transaction, ottla_error*, ottla_producer*, uint64_t);
SIGNATURE(ottla_producer_abort_transaction, ottla_error*, ottla_producer*, uint64_t);
SIGNATURE(ottla_producer_send, ottla_error*, ottla_producer*, const char*, int32_t, int64_t, const void*, size_t,
          const void*, size_t, int64_t, uint64_t);
SIGNATURE(ottla_producer_send_many, ottla_error*, ottla_producer*, const char*, int32_t, size_t, const void* const*,
          const size_t*, const void* const*, const size_t*, int64_t, uint64_t, size_t*);
SIGNATURE(ottla_producer_send_with_headers, ottla_error*, ottla_producer*, const char*, int32_t, int64_t, const void*,
          size_t, const void*, size_t, size_t, const char* const*, const void* const*, const size_t*, int64_t,
          uint64_t);
SIGNATURE(ottla_table_open, ottla_error*, struct ArrowArrayStream*, const char*, const char*, ottla_table**);
SIGNATURE(ottla_producer_send_table, ottla_error*, ottla_producer*, const char*, ottla_table*, int64_t, uint64_t,
          size_t*);
SIGNATURE(ottla_table_destroy, void, ottla_table*);
SIGNATURE(ottla_producer_flush, ottla_error*, ottla_producer*);
SIGNATURE(ottla_producer_destroy, void, ottla_producer*);

SIGNATURE(ottla_simulation_open, ottla_error*, const ottla_options*, uint64_t, ottla_simulation**);
SIGNATURE(ottla_simulation_execute, ottla_error*, ottla_simulation*, const char*, const char**);
SIGNATURE(ottla_simulation_export, ottla_error*, ottla_simulation*, const char*, struct ArrowArrayStream*);
SIGNATURE(ottla_simulation_rewind, ottla_error*, ottla_simulation*, int64_t, ottla_simulation**);
SIGNATURE(ottla_simulation_destroy, void, ottla_simulation*);

SIGNATURE(ottla_reader_open, ottla_error*, ottla_client*, bool, ottla_reader**);
SIGNATURE(ottla_reader_add, ottla_error*, ottla_reader*, const char*, int32_t, int64_t, int64_t);
SIGNATURE(ottla_reader_notify_readable, ottla_error*, ottla_reader*, ottla_queue*, uint64_t);
SIGNATURE(ottla_reader_poll, ottla_error*, ottla_reader*, int64_t, ottla_batch**, bool*);
SIGNATURE(ottla_reader_export, ottla_error*, ottla_reader*, bool, bool, struct ArrowArrayStream*);
SIGNATURE(ottla_reader_destroy, void, ottla_reader*);

SIGNATURE(ottla_consumer_open, ottla_error*, ottla_client*, const char*, size_t, const char* const*, bool,
          ottla_consumer**);
SIGNATURE(ottla_consumer_poll, ottla_error*, ottla_consumer*, int64_t, ottla_batch**, bool*);
SIGNATURE(ottla_consumer_is_assignment_valid, ottla_error*, ottla_consumer*, bool*);
SIGNATURE(ottla_consumer_store_offset, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_consumer_mark_committed, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_consumer_ack, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t);
SIGNATURE(ottla_consumer_commit, ottla_error*, ottla_consumer*, int64_t);
SIGNATURE(ottla_consumer_notify_readable, ottla_error*, ottla_consumer*, ottla_queue*, uint64_t);
SIGNATURE(ottla_consumer_commit_async, ottla_error*, ottla_consumer*, ottla_queue*, uint64_t);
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
SIGNATURE(ottla_consumer_position, ottla_error*, ottla_consumer*, const char*, int32_t, ottla_queue*, uint64_t);
SIGNATURE(ottla_consumer_commit_offset, ottla_error*, ottla_consumer*, const char*, int32_t, int64_t, ottla_queue*,
          uint64_t);
SIGNATURE(ottla_consumer_destroy, void, ottla_consumer*);

SIGNATURE(ottla_batch_count, size_t, const ottla_batch*);
SIGNATURE(ottla_batch_topic, const char*, const ottla_batch*);
SIGNATURE(ottla_batch_partition, int32_t, const ottla_batch*);
SIGNATURE(ottla_batch_member_incarnation, int64_t, const ottla_batch*);
SIGNATURE(ottla_batch_offsets, const int64_t*, const ottla_batch*);
SIGNATURE(ottla_batch_timestamps, const int64_t*, const ottla_batch*);
SIGNATURE(ottla_batch_keys, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_values, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_header_bounds, const int64_t*, const ottla_batch*);
SIGNATURE(ottla_batch_header_names, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_header_values, void, const ottla_batch*, const int64_t**, const uint8_t**, const uint8_t**);
SIGNATURE(ottla_batch_destroy, void, ottla_batch*);

_Static_assert(OTTLA_LOG_DEBUG == 0 && OTTLA_LOG_INFO == 1 && OTTLA_LOG_WARN == 2 && OTTLA_LOG_ERROR == 3,
               "a level of the log has another number");
_Static_assert(OTTLA_NODE_RUNNING == 1 && OTTLA_NODE_PAUSED == 2 && OTTLA_NODE_KILLED == 3,
               "a state of a node has another number");

/* Kafka's codes keep Kafka's numbers for ever. These are our own. */
_Static_assert(OTTLA_ERROR_UNKNOWN_SERVER_ERROR == -1 && OTTLA_ERROR_NONE == 0, "success is 0");
_Static_assert(OTTLA_ERROR_TRANSPORT == -101 && OTTLA_ERROR_TIMED_OUT == -102 && OTTLA_ERROR_CLOSED == -103 &&
                   OTTLA_ERROR_QUEUE_FULL == -104 && OTTLA_ERROR_INVALID_ARGUMENT == -105 &&
                   OTTLA_ERROR_INVALID_STATE == -106 && OTTLA_ERROR_UNKNOWN_SETTING == -107 &&
                   OTTLA_ERROR_BAD_SETTING == -108 && OTTLA_ERROR_UNSUPPORTED_SETTING == -109 &&
                   OTTLA_ERROR_MALFORMED == -110 && OTTLA_ERROR_NO_SUCH_FILE == -111 &&
                   OTTLA_ERROR_DISK_FAILED == -112 && OTTLA_ERROR_DISK_FULL == -113 &&
                   OTTLA_ERROR_DIRECTORY_IN_USE == -114 && OTTLA_ERROR_ADDRESS_IN_USE == -115 &&
                   OTTLA_ERROR_OUT_OF_RESOURCES == -116,
               "a code of ours has another number");
