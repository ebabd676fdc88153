/* Ottla's C API: a Kafka-compatible cluster inside this process. The header compiles as strict C11 and as C++.
 *
 *   ottla_cluster* cluster;
 *   ottla_error* error = ottla_cluster_open(NULL, &cluster);
 *   const char* servers;
 *   error = ottla_cluster_bootstrap_servers(cluster, &servers);   "127.0.0.1:40123", for any Kafka client
 *   ottla_cluster_destroy(cluster);                               frees the port and removes the files
 *
 * This is the library's only API: ottla.hpp, the Python package and all other languages are built on it. Every
 * function follows the conventions below.
 *
 * 1. NAMES. Functions are named ottla_<noun>_<verb>, where the noun is a handle. Units come last: _ms, _count (a number
 *    of things), _size (bytes), _end (exclusive). Settings and errors use Kafka's names. A verb that blocks in Kafka's
 *    clients (flush, commit, close) blocks here too. Its _async variant reports the result as an event instead.
 *
 * 2. HANDLES are opaque. Each has one owner, who frees it with ottla_<noun>_destroy. Destroying NULL does nothing. A
 *    handle that may have work to finish also has a _close function, which finishes the work and may fail. Closing
 *    twice is allowed. After a close, every other call returns OTTLA_ERROR_CLOSED until the handle is destroyed.
 *    Destroying an open handle closes it first and ignores any error from the close. A handle opened on another handle
 *    (such as a producer on a client) keeps what it needs alive, so handles may be destroyed in any order.
 *
 * 3. ERRORS. A function that can fail returns an ottla_error*. NULL means success. The caller owns any other value and
 *    must destroy it. Results are returned through pointers, which are the last parameters; after a failure they hold
 *    NULL or 0. To decide how to react, use the predicates (retriable, fatal, abortable), and never compare messages.
 *    Codes of -1 and above are Kafka's, and lower codes are Ottla's. New codes may be added, so handle an unknown code
 *    by its predicates.
 *
 * 4. STRINGS are UTF-8 and end in '\0'. The library copies every string passed to it. A returned string belongs to the
 *    handle that returned it, and is valid until that handle is destroyed. Bytes (keys, values, headers) are passed as
 *    a pointer and a size, and may contain any byte. A NULL pointer means a null value, which is different from an
 *    empty one.
 *
 * 5. NUMBERS have fixed widths. Timestamps are int64_t milliseconds since 1970. Timeouts are int64_t milliseconds: 0
 *    does not wait, and -1 waits forever. In-memory sizes, counts and indexes are size_t, and offsets are int64_t. No
 *    enum or struct crosses the API boundary. A choice is an int32_t with named constants, and an unknown value is an
 *    error.
 *
 * 6. THREADS. Any thread may use any handle, and several threads may use the same handle at once. The exceptions are
 *    errors, options, events and batches, which only one thread may use at a time. No call on a handle may overlap or
 *    follow its destruction. One thread may close a handle while another is blocked in a call on it; that call then
 *    returns OTTLA_ERROR_CLOSED. Nothing else cancels a blocked call, so give it a timeout. Opening and closing a
 *    cluster take no timeout, because they wait only for the local disk and the log callback.
 *
 * 7. COMPLETIONS. Long-running operations do not use callbacks. The caller starts one with a queue (ottla_queue) and a
 *    uint64_t tag, and the result arrives in that queue as exactly one event with that tag. The caller polls the queue
 *    at any time and gets all pending events at once. For poll, epoll or asyncio, the queue has a file descriptor that
 *    is readable whenever events are pending. Never read from it or close it. A queue has a size limit, and an
 *    operation that would exceed it fails immediately with OTTLA_ERROR_QUEUE_FULL.
 *
 * 8. BATCHES. Records are read in batches (ottla_batch), which avoids a call per record. A batch is a table with
 *    columns for offsets, timestamps, keys and so on. Each call returns one column as arrays, which belong to the batch
 *    and are valid until it is destroyed. Records are written one at a time, and the library batches them.
 *
 * 9. ARROW. The structs of Arrow's C interfaces (ArrowSchema, ArrowArray, ArrowArrayStream) are the only ones with
 *    public members. Each has the release callback that Arrow specifies.
 *
 * 10. STABILITY. Clusters, options, errors, producing, consuming and administration are the stable ABI. Each stable
 *     function names the version that introduced it. Stable functions, types and constants are never changed or
 *     removed, so a program that uses only those runs with any library at least as new as the one it was built with.
 *     Symbols are versioned, so the loader rejects an older library at startup. Everything marked "provisional" may
 *     change or be removed in a minor release: the simulation, work queues, schemas, Arrow tables, scripted faults and
 *     the console. A program that calls a provisional function must be rebuilt for each minor release; otherwise the
 *     loader rejects the library. See docs/reference/stability.md.
 *
 * 11. THE PROCESS belongs to the caller. The library installs no signal handlers and changes no signal dispositions. It
 *     writes nothing to standard output or standard error, except just before an abort (convention 13). It does not
 *     change the locale, environment variables or resource limits. Its threads block all signals. The only environment
 *     variable it reads is TMPDIR. The only callback is the log callback (ottla_options_set_log), and a queue can take
 *     its place (ottla_options_set_log_queue).
 *
 * 12. FORK. A handle belongs to the process that opened it. In a forked child, every call on it fails immediately with
 *     OTTLA_ERROR_INVALID_STATE. Destroying it in the child does not affect the parent's cluster. The child may open
 *     its own handles. A child inherits the parent's ports and locks along with all other descriptors, so if the parent
 *     is killed, they stay in use until the child exits or executes another program.
 *
 * 13. ABORTS. The library prints a line to standard error and aborts the process in four cases: one of its own
 *     invariants is broken (a cluster that continued could lose acknowledged records); it runs out of memory; it
 *     detects a destroyed or invalid handle; or a cluster's log callback destroys that cluster. Passing NULL for a
 *     handle or a string does not abort, but returns OTTLA_ERROR_INVALID_ARGUMENT. Functions that inspect an error
 *     treat NULL as "no error".
 */
#ifndef OTTLA_OTTLA_H
#define OTTLA_OTTLA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <ottla/error_codes.h>

#define OTTLA_API       __attribute__((visibility("default")))
#define OTTLA_NODISCARD __attribute__((warn_unused_result))

#ifdef __cplusplus
#define OTTLA_NOEXCEPT noexcept
extern "C" {
#else
#define OTTLA_NOEXCEPT
#endif

/* ---- Arrow's C interfaces (arrow.apache.org/docs/format/CDataInterface.html), as every library declares them ---- */

#ifndef ARROW_C_DATA_INTERFACE
#define ARROW_C_DATA_INTERFACE

#define ARROW_FLAG_DICTIONARY_ORDERED 1
#define ARROW_FLAG_NULLABLE           2
#define ARROW_FLAG_MAP_KEYS_SORTED    4

struct ArrowSchema {
  const char* format;
  const char* name;
  const char* metadata;
  int64_t flags;
  int64_t n_children;
  struct ArrowSchema** children;
  struct ArrowSchema* dictionary;
  void (*release)(struct ArrowSchema*);
  void* private_data;
};

struct ArrowArray {
  int64_t length;
  int64_t null_count;
  int64_t offset;
  int64_t n_buffers;
  int64_t n_children;
  const void** buffers;
  struct ArrowArray** children;
  struct ArrowArray* dictionary;
  void (*release)(struct ArrowArray*);
  void* private_data;
};

#endif

#ifndef ARROW_C_STREAM_INTERFACE
#define ARROW_C_STREAM_INTERFACE

struct ArrowArrayStream {
  int (*get_schema)(struct ArrowArrayStream*, struct ArrowSchema* out);
  int (*get_next)(struct ArrowArrayStream*, struct ArrowArray* out);
  const char* (*get_last_error)(struct ArrowArrayStream*);
  void (*release)(struct ArrowArrayStream*);
  void* private_data;
};

#endif

/* ---- Version ----------------------------------------------------------------------------------------------------- */

/* The version of this header. The library may be newer: see ottla_version(). */
#define OTTLA_VERSION_MAJOR  0
#define OTTLA_VERSION_MINOR  1
#define OTTLA_VERSION_PATCH  0
#define OTTLA_VERSION_NUMBER (OTTLA_VERSION_MAJOR * 1000000 + OTTLA_VERSION_MINOR * 1000 + OTTLA_VERSION_PATCH)

/* Returns the library's version as a string, such as "0.1.0". The string is never freed. (since 0.1) */
OTTLA_API const char* ottla_version(void) OTTLA_NOEXCEPT;

/* Returns the library's version in the format of OTTLA_VERSION_NUMBER: 1002003 means 1.2.3. (since 0.1) */
OTTLA_API int32_t ottla_version_number(void) OTTLA_NOEXCEPT;

/* ---- Errors ------------------------------------------------------------------------------------------------------ */

typedef struct ottla_error ottla_error;

/* Returns one of OTTLA_ERROR_... (error_codes.h), or OTTLA_ERROR_NONE if `error` is NULL. (since 0.1) */
OTTLA_API int32_t ottla_error_code(const ottla_error* error) OTTLA_NOEXCEPT;

/* Returns Kafka's name for the code, such as "OFFSET_OUT_OF_RANGE". The string is never freed. (since 0.1) */
OTTLA_API const char* ottla_error_name(const ottla_error* error) OTTLA_NOEXCEPT;

/* Returns a human-readable message that says what went wrong, where, and what was expected. Returns "" if `error` is
 * NULL. (since 0.1) */
OTTLA_API const char* ottla_error_message(const ottla_error* error) OTTLA_NOEXCEPT;

/* Whether the same call may succeed later. (since 0.1) */
OTTLA_API bool ottla_error_is_retriable(const ottla_error* error) OTTLA_NOEXCEPT;

/* Whether the handle that returned the error is now unusable. If so, destroy it and open a new one. (since 0.1) */
OTTLA_API bool ottla_error_is_fatal(const ottla_error* error) OTTLA_NOEXCEPT;

/* Whether the current transaction must be aborted. The producer can be used again afterwards. (since 0.1) */
OTTLA_API bool ottla_error_is_abortable(const ottla_error* error) OTTLA_NOEXCEPT;

/* Frees the error. (since 0.1) */
OTTLA_API void ottla_error_destroy(ottla_error* error) OTTLA_NOEXCEPT;

/* These functions list all error codes, so that bindings can generate types or constants for them. An unknown code is
 * treated as OTTLA_ERROR_UNKNOWN_SERVER_ERROR. The strings are never freed. */

/* Returns the number of known error codes. (since 0.1) */
OTTLA_API size_t ottla_code_count(void) OTTLA_NOEXCEPT;

/* Returns the code at `index`, or OTTLA_ERROR_UNKNOWN_SERVER_ERROR if the index is out of range. (since 0.1) */
OTTLA_API int32_t ottla_code_at(size_t index) OTTLA_NOEXCEPT;

/* Returns Kafka's name for the code, such as "OFFSET_OUT_OF_RANGE". (since 0.1) */
OTTLA_API const char* ottla_code_name(int32_t code) OTTLA_NOEXCEPT;

/* Returns a one-sentence description of the code. (since 0.1) */
OTTLA_API const char* ottla_code_description(int32_t code) OTTLA_NOEXCEPT;

/* See ottla_error_is_retriable. (since 0.1) */
OTTLA_API bool ottla_code_is_retriable(int32_t code) OTTLA_NOEXCEPT;

/* See ottla_error_is_fatal. (since 0.1) */
OTTLA_API bool ottla_code_is_fatal(int32_t code) OTTLA_NOEXCEPT;

/* See ottla_error_is_abortable. (since 0.1) */
OTTLA_API bool ottla_code_is_abortable(int32_t code) OTTLA_NOEXCEPT;

/* ---- Options ----------------------------------------------------------------------------------------------------- */

/* The settings, log callback and node count used to open a cluster, a client or another handle. The same options can be
 * used to open several handles. */
typedef struct ottla_options ottla_options;

/* Creates options in which every setting has its default value. (since 0.1) */
OTTLA_API ottla_options* ottla_options_create(void) OTTLA_NOEXCEPT;

/* Sets a setting, using Kafka's name for it. A later value replaces an earlier one. The name and the value are not
 * validated until the options are used. The error from that call names the setting, its value and what was expected.
 *
 * For a cluster, a name such as node.2.broker.rack gives that node a value of its own. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_options_set(ottla_options* options, const char* name,
                                                         const char* value) OTTLA_NOEXCEPT;

/* Whether a scope, such as "node", "topic", "producer" or "consumer", has a setting with exactly this name. Returns
 * false if either argument is NULL. (since 0.1) */
OTTLA_API bool ottla_setting_exists(const char* scope, const char* name) OTTLA_NOEXCEPT;

/* Whether the value of a setting is a list, with commas between its items. Returns false if the scope has no such
 * setting, or if either argument is NULL. (since 0.1) */
OTTLA_API bool ottla_setting_is_list(const char* scope, const char* name) OTTLA_NOEXCEPT;

/* Sets the number of nodes in a cluster, from 1 (the default) to 100. With up to nine nodes, all of them are voters.
 * With more, the first five are.
 *
 * The count is validated when the options are used, and so is the process's file descriptor limit. A cluster of several
 * nodes needs 32 descriptors per node, and the library does not raise the limit. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_options_set_node_count(ottla_options* options,
                                                                    int32_t count) OTTLA_NOEXCEPT;

#define OTTLA_LOG_DEBUG 0
#define OTTLA_LOG_INFO  1
#define OTTLA_LOG_WARN  2
#define OTTLA_LOG_ERROR 3

/* Receives one log line in logfmt, without a timestamp: level=info msg="leading the metadata quorum" epoch=1 log_end=3.
 * `line` is valid only during the call.
 *
 * The callback usually runs on one of the library's threads. Each cluster makes one call at a time, and blocks until it
 * returns. The callback should therefore be quick. It must not wait for anything that waits for the cluster, and it
 * must not throw or longjmp. Closing the cluster from the callback fails with OTTLA_ERROR_INVALID_STATE, and destroying
 * it aborts the process, so do both from another thread.
 *
 * In a language with a global lock, such as Ruby, the callback waits for that lock. The program then hangs if it holds
 * the lock during a call that waits for the cluster. Use ottla_options_set_log_queue there. */
typedef void (*ottla_log_callback)(void* context, int32_t level, const char* line);

/* Sets the log callback. If it is not set, or is NULL, nothing is logged. The setting ottla.log.level (default: info)
 * is the lowest level that a cluster logs. A cluster never calls the callback after its close has returned. A client
 * logs the warnings that it cannot return from any call, and may do so until it and all handles opened on it are
 * destroyed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_options_set_log(ottla_options* options, ottla_log_callback callback,
                                                             void* context) OTTLA_NOEXCEPT;

/* Frees the options. Handles that were opened with them stay open. (since 0.1) */
OTTLA_API void ottla_options_destroy(ottla_options* options) OTTLA_NOEXCEPT;

/* ---- A cluster in this process ----------------------------------------------------------------------------------- */

/* A cluster of one or more nodes that all run in this process. */
typedef struct ottla_cluster ottla_cluster;

/* Starts a cluster and returns once it is ready for clients. `options` may be NULL.
 *
 * By default the cluster listens on a free port on 127.0.0.1. It stores its data in a new directory under TMPDIR (or
 * /tmp), which is removed when the cluster closes. If the process is killed, the next open removes the leftover
 * directory; it never touches one that is in use. To keep the data, set log.dirs (or log.dir) to a directory. The
 * cluster accepts a node's settings, with the defaults for embedded clusters (docs/reference/settings.md).
 *
 * All nodes share the cluster's threads. The first node listens where the setting listeners says. Each additional node
 * uses the next port, or a free port if the setting has port 0. Each node stores its data in a subdirectory: node-1,
 * node-2 and so on. An existing directory can be reopened with the same number of nodes or more.
 *
 * Fails with UNKNOWN_SETTING, BAD_SETTING or UNSUPPORTED_SETTING; with NO_SUCH_FILE, DIRECTORY_IN_USE, DISK_FULL or
 * DISK_FAILED; with ADDRESS_IN_USE; with INVALID_ARGUMENT if TMPDIR contains a comma; and with OUT_OF_RESOURCES, which
 * is retriable, if the system runs out of threads or descriptors. A failed open leaves no threads, ports or temporary
 * directories behind. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_open(const ottla_options* options,
                                                          ottla_cluster** cluster) OTTLA_NOEXCEPT;

/* Returns the value for a client's bootstrap.servers, such as "127.0.0.1:40123" or "[::1]:40123". With several nodes,
 * the addresses are comma-separated. If a node is added, later calls include its address. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_bootstrap_servers(const ottla_cluster* cluster,
                                                                       const char** servers) OTTLA_NOEXCEPT;

/* Like ottla_cluster_bootstrap_servers, which describes the first listener, but for the client listener with this name
 * in the setting listeners. The string lives as long as the handle. Fails with RESOURCE_NOT_FOUND for another name.
 * (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_listener_servers(ottla_cluster* cluster, const char* listener,
                                                                      const char** servers) OTTLA_NOEXCEPT;

/* Returns the directory that holds the data of all nodes, or the first one if several are configured. If the cluster
 * was opened with a single node, the directory holds only that node's data. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_data_directory(const ottla_cluster* cluster,
                                                                    const char** directory) OTTLA_NOEXCEPT;

/* Returns the URL of the cluster's schema registry, such as "http://127.0.0.1:40124". The first call opens the port.
 * All nodes share it, and it stays open when a node is killed. The string lives as long as the handle. Fails with
 * INVALID_STATE if the setting ottla.schema.registry.listener is off, and may fail with OUT_OF_RESOURCES.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_schema_registry_url(ottla_cluster* cluster,
                                                                         const char** url) OTTLA_NOEXCEPT;

/* Returns the URL of the cluster's web console, for a browser on this machine. The first call opens a loopback port,
 * which stays open until the cluster closes. The URL contains a token. Anyone who has it can do everything a client
 * can, and can also kill nodes. Fails with INVALID_STATE if ottla.console.listener is off. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_console_url(ottla_cluster* cluster,
                                                                 const char** url) OTTLA_NOEXCEPT;

/* Kills one node, like kill -9. `number` starts at 1; in a cluster of several nodes it is also the node's id. Fails
 * with INVALID_STATE if the node is not running. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_kill_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Shuts one node down cleanly, like SIGTERM. The node hands its partitions over to other leaders, finishes the requests
 * in progress, and syncs its files. Fails with INVALID_STATE if the node is not running or is paused, and with
 * TIMED_OUT if it had to be killed after 30 seconds. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_stop_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Restarts a stopped or killed node with the same data and port. Returns once the node is ready for clients, or
 * immediately if a majority of the nodes is down or a link is cut. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_start_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Stops and restarts each node in turn, with the controller last. Before and after each restart, it waits until all
 * replicas are in sync. Fails with INVALID_STATE if a node is not running or is paused, or if a link is cut.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_rolling_restart(ottla_cluster* cluster,
                                                                     int64_t wait_ms) OTTLA_NOEXCEPT;

/* Starts an additional node, and returns its number once it is ready for clients. After TIMED_OUT the node keeps
 * running and continues to join. If a temporary cluster has only one node, that node restarts first. Fails with
 * INVALID_STATE if a majority of the voters is down, or if the cluster is a single node with its data in log.dirs.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_add_node(ottla_cluster* cluster, int64_t wait_ms,
                                                              int32_t* number) OTTLA_NOEXCEPT;

/* Returns the id of the active controller, which can be passed as `number` to the functions for nodes. If an election
 * is in progress, it waits for the result. Fails with INVALID_STATE if a majority of the voters is down. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_controller(ottla_cluster* cluster, int64_t wait_ms,
                                                                int32_t* number) OTTLA_NOEXCEPT;

/* Pauses one node, like SIGSTOP. The node keeps its ports and connections but does nothing. A paused node can still be
 * killed, and closing the cluster resumes it. Fails with INVALID_STATE if the node is not running or is already paused.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_pause_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Resumes a paused node. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_resume_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

#define OTTLA_NODE_RUNNING 1
#define OTTLA_NODE_PAUSED  2
#define OTTLA_NODE_KILLED  3
#define OTTLA_NODE_STOPPED 4

/* Returns the state of a node as one of OTTLA_NODE_... (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_node_state(ottla_cluster* cluster, int32_t number,
                                                                int32_t* state) OTTLA_NOEXCEPT;

/* Cuts the link between two nodes, like a network partition: no messages pass between them. Clients can still reach
 * both. Fails with INVALID_STATE if the link is already cut. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_cut_link(ottla_cluster* cluster, int32_t one,
                                                              int32_t other) OTTLA_NOEXCEPT;

/* Restores a link that was cut. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_heal_link(ottla_cluster* cluster, int32_t one,
                                                               int32_t other) OTTLA_NOEXCEPT;

/* Bytes returned by a call. (provisional) */
typedef struct ottla_buffer ottla_buffer;

/* Returns the bytes. They are followed by a '\0', so text can be used as a C string. (provisional) */
OTTLA_API const char* ottla_buffer_data(const ottla_buffer* buffer) OTTLA_NOEXCEPT;

/* Returns the number of bytes, or 0 for NULL. (provisional) */
OTTLA_API size_t ottla_buffer_size(const ottla_buffer* buffer) OTTLA_NOEXCEPT;

/* Frees the buffer. (provisional) */
OTTLA_API void ottla_buffer_destroy(ottla_buffer* buffer) OTTLA_NOEXCEPT;

/* Injects, lists or ends faults, with an operation such as "inject", "move_leader", "advance_time" or "heal".
 * docs/reference/faults.md lists them all. `arguments` is a JSON object, or NULL. The call returns once the effect is
 * visible on every running node. The result is JSON; `result` may be NULL. Fails with INVALID_ARGUMENT for an unknown
 * operation or an invalid argument, and with CLOSED if another thread closes the cluster. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_fault(ottla_cluster* cluster, const char* operation,
                                                           const char* arguments, int64_t wait_ms,
                                                           ottla_buffer** result) OTTLA_NOEXCEPT;

/* Waits until all replicas of all partitions are in sync. On TIMED_OUT, the message names an under-replicated partition
 * and the reason. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_wait(ottla_cluster* cluster, int64_t wait_ms) OTTLA_NOEXCEPT;

/* Stops the cluster. A cluster that keeps its data first finishes the requests in progress and syncs its files. A
 * cluster in a temporary directory removes its files. When the call returns, all connections are closed and the ports
 * are free. Closing a closed cluster succeeds. The call fails if an error had already stopped the cluster, or if a file
 * could not be written or removed. The cluster is closed either way. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_close(ottla_cluster* cluster) OTTLA_NOEXCEPT;

/* Closes the cluster if it is open, and frees it. (since 0.1) */
OTTLA_API void ottla_cluster_destroy(ottla_cluster* cluster) OTTLA_NOEXCEPT;

/* ---- Results ----------------------------------------------------------------------------------------------------- */

/* A completion queue (convention 7). */
typedef struct ottla_queue ottla_queue;

/* Creates a queue. `limit` is the maximum number of operations that are in flight or whose results have not been polled
 * yet. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_queue_open(size_t limit, ottla_queue** queue) OTTLA_NOEXCEPT;

/* Returns a file descriptor that is readable whenever the queue has results. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_queue_fd(ottla_queue* queue, int32_t* fd) OTTLA_NOEXCEPT;

/* The results polled from a queue, stored as columns. */
typedef struct ottla_events ottla_events;

/* Takes all results from the queue, waiting up to `wait_ms` for the first one. `events` is NULL if none arrived.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_queue_poll(ottla_queue* queue, int64_t wait_ms,
                                                        ottla_events** events) OTTLA_NOEXCEPT;

/* Frees the queue. Operations in flight continue, and their results are dropped. (since 0.1) */
OTTLA_API void ottla_queue_destroy(ottla_queue* queue) OTTLA_NOEXCEPT;

/* Returns the number of events, or 0 for NULL. (since 0.1) */
OTTLA_API size_t ottla_events_count(const ottla_events* events) OTTLA_NOEXCEPT;

/* Returns the tag of each event. (since 0.1) */
OTTLA_API const uint64_t* ottla_events_tags(const ottla_events* events) OTTLA_NOEXCEPT;

/* Returns the error code of each event, which is OTTLA_ERROR_NONE on success. (since 0.1) */
OTTLA_API const int32_t* ottla_events_codes(const ottla_events* events) OTTLA_NOEXCEPT;

/* Returns the partition of each event that is about a record, and -1 for other events. (since 0.1) */
OTTLA_API const int32_t* ottla_events_partitions(const ottla_events* events) OTTLA_NOEXCEPT;

/* Returns the offset of each event that is about a record. It is -1 if the record has failed or its offset is
 * unknown. (since 0.1) */
OTTLA_API const int64_t* ottla_events_offsets(const ottla_events* events) OTTLA_NOEXCEPT;

/* Returns the text of one event: a JSON result (ottla_client_admin, ottla_client_request), an error message, or "" if
 * it has none. (since 0.1) */
OTTLA_API const char* ottla_events_text(const ottla_events* events, size_t index) OTTLA_NOEXCEPT;

/* Whether the event is about a record that has failed, but may be stored nevertheless, so that sending it again could
 * store it twice. If this is false for a failed record, no attempt to send it can have reached a log. The error code
 * does not tell: after TIMED_OUT, for example, both are possible. The event's text names the broker's last error.
 * For a commit that has failed, it tells whether the transaction may be committed nevertheless. (since 0.1) */
OTTLA_API bool ottla_events_may_be_stored(const ottla_events* events, size_t index) OTTLA_NOEXCEPT;

/* Frees the events. (since 0.1) */
OTTLA_API void ottla_events_destroy(ottla_events* events) OTTLA_NOEXCEPT;

/* Sends the log to a queue instead of a callback, so that the library never calls the caller's code and never waits for
 * it. Each line becomes one event. Its tag is the level (OTTLA_LOG_...), its code is OTTLA_ERROR_NONE, and its text is
 * the line that ottla_options_set_log describes. Several clusters and clients may share the queue, but operations
 * should use another one, because lines count towards its limit.
 *
 * While the queue is full, new lines are dropped and counted (ottla_queue_dropped_count). Lines stay in the queue after
 * their cluster has closed or has failed to open. This call and ottla_options_set_log replace each other's effect.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_options_set_log_queue(ottla_options* options,
                                                                   ottla_queue* queue) OTTLA_NOEXCEPT;

/* Returns how many log lines the queue has dropped since it was opened. The results of operations are never dropped.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_queue_dropped_count(const ottla_queue* queue,
                                                                 size_t* count) OTTLA_NOEXCEPT;

/* ---- Clients ----------------------------------------------------------------------------------------------------- */

/* A connection to an Ottla cluster, or to any other cluster that speaks the Kafka protocol. Each client runs its own
 * thread. */
typedef struct ottla_client ottla_client;

/* Creates a client, which connects in the background. The options must include bootstrap.servers, and may include any
 * other Kafka producer or consumer setting. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_open(const ottla_options* options,
                                                         ottla_client** client) OTTLA_NOEXCEPT;

/* Waits until the client is connected to a broker at its advertised address. An error names the step that failed, such
 * as resolving an advertised host name. If a broker rejects the credentials, the call fails immediately with
 * OTTLA_ERROR_SASL_AUTHENTICATION_FAILED, which is not retriable. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_connect(ottla_client* client, int64_t wait_ms) OTTLA_NOEXCEPT;

/* The non-blocking form of ottla_client_connect, for event loops. Adds one event with the tag to the queue as soon as
 * the client is connected. The event's code is OTTLA_ERROR_SASL_AUTHENTICATION_FAILED if a broker rejected the
 * credentials, and OTTLA_ERROR_CLOSED if the client was destroyed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_notify_connected(ottla_client* client, ottla_queue* queue,
                                                                     uint64_t tag) OTTLA_NOEXCEPT;

/* Starts an admin operation, such as "create_topic", "describe_group", "describe_cluster", "can_stop" or
 * "finalize_upgrade". docs/reference/admin.md lists them all. `arguments` is a JSON object, or NULL. The operation
 * finds the responsible nodes, and retries until the timeout. Its event carries either the result as JSON, or an error
 * code and message. An unknown operation or an invalid argument fails immediately with INVALID_ARGUMENT, and produces
 * no event. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_admin(ottla_client* client, const char* operation,
                                                          const char* arguments, int64_t timeout_ms, ottla_queue* queue,
                                                          uint64_t tag) OTTLA_NOEXCEPT;

/* Sends any Kafka request once, without retries. `api` is the request's name ("CreateTopics"). `body` is a JSON object
 * with Kafka's field names; missing fields get their defaults. `to` selects the destination: "" for any broker, "broker
 * 2" for that broker, "partition 0 of orders" for the partition's leader, and "group billing" or "transaction t-1" for
 * the coordinator. The event's text is the response as JSON. The event's code says only whether a response arrived; the
 * broker's error codes are inside the response. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_request(ottla_client* client, const char* api, const char* body,
                                                            const char* to, int64_t timeout_ms, ottla_queue* queue,
                                                            uint64_t tag) OTTLA_NOEXCEPT;

/* Frees the client. Its connections close once its producers and readers have been destroyed too. (since 0.1) */
OTTLA_API void ottla_client_destroy(ottla_client* client) OTTLA_NOEXCEPT;

/* ---- Producing --------------------------------------------------------------------------------------------------- */

/* Sends records. */
typedef struct ottla_producer ottla_producer;

/* Reads topics as a member of a consumer group. */
typedef struct ottla_consumer ottla_consumer;

/* Creates a producer. Delivery reports for its records arrive in the queue. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_open(ottla_client* client, ottla_queue* queue,
                                                           ottla_producer** producer) OTTLA_NOEXCEPT;

/* Copies a record and sends it. The delivery report is an event with the tag. A `partition` of -1 chooses the partition
 * by key, as Kafka's Java producer does. A `timestamp` of -1 means now; lower values fail with INVALID_ARGUMENT.
 *
 * Fails with QUEUE_FULL if, after `wait_ms`, the buffer (buffer.memory) is still full or the topic's metadata is still
 * unknown. In that case nothing was sent and no event follows: poll the queue and try again. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send(ottla_producer* producer, const char* topic,
                                                           int32_t partition, int64_t timestamp, const void* key,
                                                           size_t key_size, const void* value, size_t value_size,
                                                           int64_t wait_ms, uint64_t tag) OTTLA_NOEXCEPT;

/* Like ottla_producer_send, with headers. The three header arrays each have `header_count` elements. A header's value
 * may be NULL. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_with_headers(
    ottla_producer* producer, const char* topic, int32_t partition, int64_t timestamp, const void* key, size_t key_size,
    const void* value, size_t value_size, size_t header_count, const char* const* header_names,
    const void* const* header_values, const size_t* header_sizes, int64_t wait_ms, uint64_t tag) OTTLA_NOEXCEPT;

/* Adds one event with the tag to the queue as soon as a send that failed with QUEUE_FULL should be retried. This lets
 * an event loop wait for buffer space. The event's code is OTTLA_ERROR_CLOSED if the producer was destroyed.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_notify_writable(ottla_producer* producer, ottla_queue* queue,
                                                                      uint64_t tag) OTTLA_NOEXCEPT;

/* Sends `count` records in one call, which is faster than sending them one at a time. Their tags are `first_tag`,
 * `first_tag` + 1 and so on, and their timestamps are the current time. `keys` and `key_sizes` may be NULL.
 * `sent_count` is set to the number of records accepted: all of them, or those before the record that caused the error.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_many(ottla_producer* producer, const char* topic,
                                                                int32_t partition, size_t count,
                                                                const void* const* keys, const size_t* key_sizes,
                                                                const void* const* values, const size_t* value_sizes,
                                                                int64_t wait_ms, uint64_t first_tag,
                                                                size_t* sent_count) OTTLA_NOEXCEPT;

/* A table whose rows become records. (provisional) */
typedef struct ottla_table ottla_table;

/* Opens a table from an Arrow C stream, and takes ownership of the stream. Each row becomes a record whose value is a
 * JSON object with one field per column. `key` names the column with the records' keys, and `timestamp` the column with
 * their timestamps; both may be NULL. Keys are text or integers; integers are sent as decimal digits. In the JSON,
 * timestamps are written in ISO 8601. If a column cannot be converted to JSON, the call fails with INVALID_ARGUMENT and
 * names the column. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_table_open(struct ArrowArrayStream* stream, const char* key,
                                                        const char* timestamp, ottla_table** table) OTTLA_NOEXCEPT;

/* A parsed schema with its references. It is immutable. (provisional) */
typedef struct ottla_schema ottla_schema;

/* Like ottla_table_open, but each row's JSON is encoded with the schema, as in ottla_schema_encode. Avro and Protobuf
 * accept NaN and infinities. If a row does not match the schema, ottla_producer_send_table fails with INVALID_ARGUMENT
 * and names the field. `schema` and `message` may be NULL. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_table_open_typed(struct ArrowArrayStream* stream, const char* key,
                                                              const char* timestamp, const ottla_schema* schema,
                                                              const char* message, ottla_table** table) OTTLA_NOEXCEPT;

/* Opens a table whose columns are the parts of a record, and takes ownership of the stream. The column value is
 * required. The optional columns are key (bytes or text, like value), timestamp (timestamps, or milliseconds since
 * 1970), headers (lists of name and value structs, or maps) and partition. A null cell means a null key or value, the
 * current time, no headers, or partitioning by key. A column named offset is ignored. Any other column or type fails
 * with INVALID_ARGUMENT.
 *
 * If a schema is given, a text column must contain plain JSON, which is encoded as in ottla_schema_encode. Bytes are
 * always sent unchanged. The schemas and the messages may be NULL. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_table_open_records(struct ArrowArrayStream* stream,
                                                                const ottla_schema* key_schema, const char* key_message,
                                                                const ottla_schema* value_schema,
                                                                const char* value_message,
                                                                ottla_table** table) OTTLA_NOEXCEPT;

/* Sends the next rows of a table, about a thousand at a time. Repeat the call until it succeeds with a `sent_count` of
 * 0. Errors and tags work as in ottla_producer_send_many. A row that contains NaN, an infinity, a date outside the
 * years 0 to 9999 or a timestamp before 1970 fails with INVALID_ARGUMENT, after the rows before it have been sent.
 * Timestamps are rounded down to milliseconds. In a transaction, the error may come from an earlier record; the commit
 * would report it too. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_table(ottla_producer* producer, const char* topic,
                                                                 ottla_table* table, int64_t wait_ms,
                                                                 uint64_t first_tag, size_t* sent_count) OTTLA_NOEXCEPT;

/* Frees the table. (provisional) */
OTTLA_API void ottla_table_destroy(ottla_table* table) OTTLA_NOEXCEPT;

/* Sends all buffered records without waiting for linger.ms, and waits up to `wait_ms` until each one is stored or has
 * failed. Their events are then in the queue, and are the only way to tell which records failed. Fails with TIMED_OUT
 * if records are still in flight. As in librdkafka, this includes records that other threads send in the meantime.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_flush(ottla_producer* producer, int64_t wait_ms) OTTLA_NOEXCEPT;

/* The non-blocking form of ottla_producer_flush, for event loops. Sends all buffered records without waiting for
 * linger.ms, and returns immediately. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_start_flush(ottla_producer* producer) OTTLA_NOEXCEPT;

/* Says why records are still waiting, for a caller that gives up on their events. The error has the code TIMED_OUT,
 * and its message names the broker's last error. Returns NULL if no waiting record has met an error. `topic` may be
 * NULL for all topics. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_last_error(ottla_producer* producer,
                                                                 const char* topic) OTTLA_NOEXCEPT;

/* Creates and initializes a transactional producer. An event with the tag arrives once older producers with the same id
 * have been fenced and their open transaction has been aborted. The setting transaction.timeout.ms limits how long a
 * transaction may take. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_open_transactional(ottla_client* client, ottla_queue* queue,
                                                                         const char* transactional_id, uint64_t tag,
                                                                         ottla_producer** producer) OTTLA_NOEXCEPT;

/* Begins a transaction. It includes every record sent until it is committed or aborted. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_begin_transaction(ottla_producer* producer) OTTLA_NOEXCEPT;

/* Adds the offsets that follow the consumer's unacknowledged records to the transaction. Do not acknowledge these
 * records yourself. Instead, call ottla_consumer_mark_committed after the commit, or ottla_consumer_rewind after an
 * abort. Fails with UNKNOWN_MEMBER_ID if the consumer has lost some of these records to another member; abort the
 * transaction in that case.
 *
 * Call ottla_consumer_commit_acked after this call and before committing the transaction. It waits for any commit that
 * the consumer has in progress, which could otherwise overwrite the transaction's offsets with older ones.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_offsets_to_transaction(
    ottla_producer* producer, ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Adds `next_offset` to the transaction, for a group that has no members. All offsets in a transaction must belong to
 * the same group, but may be for any topics. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_group_offset_to_transaction(
    ottla_producer* producer, const char* group, const char* topic, int32_t partition,
    int64_t next_offset) OTTLA_NOEXCEPT;

/* Waits until the transaction's records are stored, commits the transaction, and waits for the result.
 * delivery.timeout.ms limits the first wait, and max.block.ms the second. After an error, the transaction must be
 * aborted. If a response was lost, the commit may have succeeded nevertheless, whatever the code. The message says so,
 * and so does ottla_events_may_be_stored for the event of ottla_producer_commit_transaction_async. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_commit_transaction(ottla_producer* producer) OTTLA_NOEXCEPT;

/* Aborts the transaction, so that read_committed consumers see none of its records. It waits up to max.block.ms for the
 * result. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_abort_transaction(ottla_producer* producer) OTTLA_NOEXCEPT;

/* Commits without waiting. An event with the tag reports the result. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_commit_transaction_async(ottla_producer* producer,
                                                                               uint64_t tag) OTTLA_NOEXCEPT;

/* Aborts without waiting. An event with the tag reports the result. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_abort_transaction_async(ottla_producer* producer,
                                                                              uint64_t tag) OTTLA_NOEXCEPT;

/* Frees the producer without waiting, like rd_kafka_destroy, so call ottla_producer_flush first. Records in flight get
 * an event with OTTLA_ERROR_CLOSED, but may still be stored. (since 0.1) */
OTTLA_API void ottla_producer_destroy(ottla_producer* producer) OTTLA_NOEXCEPT;

/* ---- Consuming --------------------------------------------------------------------------------------------------- */

/* Records from one partition, stored as columns (convention 8). */
typedef struct ottla_batch ottla_batch;

/* Reads offset ranges of partitions, without a consumer group. */
typedef struct ottla_reader ottla_reader;

/* Creates a reader. With `follow` it can also read open-ended ranges, and uses its own connections. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_open(ottla_client* client, bool follow,
                                                         ottla_reader** reader) OTTLA_NOEXCEPT;

/* Adds a range to read, from offset `start` up to `end`. An `end` of -1 means that the range never ends. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_add(ottla_reader* reader, const char* topic, int32_t partition,
                                                        int64_t start, int64_t end) OTTLA_NOEXCEPT;

/* Returns the next records, waiting up to `wait_ms` for them. `batch` is NULL if none arrived in time. It is also NULL
 * once all ranges have been read, and then `at_end` is true. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_poll(ottla_reader* reader, int64_t wait_ms, ottla_batch** batch,
                                                         bool* at_end) OTTLA_NOEXCEPT;

/* Adds one event with the tag to the queue as soon as ottla_reader_poll should be called again. This lets an event loop
 * wait for records: poll with a `wait_ms` of 0, and call this function if the poll returned nothing and is not at the
 * end. The event's code is OTTLA_ERROR_CLOSED if the reader was destroyed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_notify_readable(ottla_reader* reader, ottla_queue* queue,
                                                                    uint64_t tag) OTTLA_NOEXCEPT;

/* Turns the reader into a stream of Arrow tables, which other libraries can read without copying. The columns are
 * partition, offset, timestamp, key, value and headers. Keys and values are bytes, or text if requested; in that case a
 * record that is not valid UTF-8 ends the stream with an error. The stream takes ownership of the reader, so release
 * the stream instead of destroying the reader. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_export(ottla_reader* reader, bool text_keys, bool text_values,
                                                           struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Frees the reader. (since 0.1) */
OTTLA_API void ottla_reader_destroy(ottla_reader* reader) OTTLA_NOEXCEPT;

/* Creates a consumer that subscribes to the topics and handles rebalances automatically. With `follow` it never ends.
 * Otherwise it ends once the group has read all records that exist now. This means that it also waits for the
 * partitions of other members, and takes over those of a killed member when that member's session times out. A group
 * without committed offsets starts at the earliest offset (auto.offset.reset).
 *
 * If the client has a transactional producer, open that first. After a crash, a consumer with the same transactional id
 * and topics then gets this consumer's partitions immediately. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_open(ottla_client* client, const char* group, size_t topic_count,
                                                           const char* const* topics, bool follow,
                                                           ottla_consumer** consumer) OTTLA_NOEXCEPT;

/* Returns up to `record_count_max` records, waiting up to `wait_ms` for the first one. max.poll.records also limits the
 * count, if it is set. `batch` is NULL if no record arrived in time. It is also NULL once everything has been read, and
 * then `at_end` is true. A partition moves to another member only after all its polled records are acknowledged. If the
 * caller neither polls nor acknowledges within max.poll.interval.ms, the member leaves the group, logs a warning, and
 * rejoins on the next call.
 *
 * The consumer tracks the records it has returned, so the caller does not need its own buffer or offsets. A polled
 * record is "current" until the next ottla_consumer_advance, and "processed" after that. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_poll(ottla_consumer* consumer, size_t record_count_max,
                                                           int64_t wait_ms, ottla_batch** batch,
                                                           bool* at_end) OTTLA_NOEXCEPT;

/* Marks the current records as processed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_advance(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Whether any processed record is still unacknowledged. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_has_processed(ottla_consumer* consumer,
                                                                    bool* has_any) OTTLA_NOEXCEPT;

/* Acknowledges the processed records. If processing them produced new records, wait until those are stored before
 * calling this.
 *
 * It never acknowledges current records. If there are only such, and ottla_consumer_advance was not called since the
 * last call of this function, it fails with INVALID_STATE. A program that calls it while it still works on records,
 * for example from a timer, checks ottla_consumer_has_processed first. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_ack_processed(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Makes the next polls return the current records again. With `processed_too`, they return all unacknowledged records
 * again. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_rewind(ottla_consumer* consumer,
                                                             bool processed_too) OTTLA_NOEXCEPT;

/* Whether the records from the last poll are still assigned to this member. They are not if its session or
 * max.poll.interval.ms has expired. Another member then receives them too, and the caller should skip the rest of the
 * batch. If the caller uses ottla_consumer_advance, the answer covers all current records. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_is_assignment_valid(ottla_consumer* consumer,
                                                                          bool* is_valid) OTTLA_NOEXCEPT;

/* Acknowledges all records in the partition below `next_offset`. Only stored offsets are committed. That happens every
 * auto.commit.interval.ms, before the partition is revoked, and on close. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_store_offset(ottla_consumer* consumer, const char* topic,
                                                                   int32_t partition,
                                                                   int64_t next_offset) OTTLA_NOEXCEPT;

/* Acknowledges a single record, regardless of the records before it. This lets several threads share the work, because
 * the committed offset never passes the first unacknowledged record. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_ack(ottla_consumer* consumer, const char* topic,
                                                          int32_t partition, int64_t offset) OTTLA_NOEXCEPT;

/* Tells the consumer that the transaction has committed the offsets from ottla_producer_send_offsets_to_transaction.
 * This acknowledges the corresponding records. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_mark_committed(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Commits the acknowledged records now, and waits up to `wait_ms` for the response. Unlike in Kafka's clients, polling
 * does not acknowledge anything. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_commit_acked(ottla_consumer* consumer,
                                                                   int64_t wait_ms) OTTLA_NOEXCEPT;

/* Commits the acknowledged records and leaves the group. A poll that is waiting in another thread fails with CLOSED.
 * Closing twice is allowed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_close(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* For event loops: adds one event with the tag to the queue as soon as ottla_consumer_poll should be called again. It
 * works like ottla_reader_notify_readable. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_notify_readable(ottla_consumer* consumer, ottla_queue* queue,
                                                                      uint64_t tag) OTTLA_NOEXCEPT;

/* Commits without waiting, and retries for `timeout_ms` or 5 seconds, whichever is longer. An event with the tag
 * reports the result. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_commit_acked_async(ottla_consumer* consumer, int64_t timeout_ms,
                                                                         ottla_queue* queue,
                                                                         uint64_t tag) OTTLA_NOEXCEPT;

/* Commits and leaves the group without waiting. Once the member has left, an event with the tag reports the result of
 * the commit. The consumer counts as closed immediately. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_close_async(ottla_consumer* consumer, ottla_queue* queue,
                                                                  uint64_t tag) OTTLA_NOEXCEPT;

/* Creates a Kafka-style consumer, which reads nothing until ottla_consumer_subscribe or ottla_consumer_assign is
 * called. If `group` is NULL, the setting group.id names it. Without a group the consumer can neither commit nor
 * subscribe. With `auto_commit` it commits acknowledged records automatically, like librdkafka with
 * enable.auto.offset.store=false. Otherwise only ottla_consumer_commit_acked and ottla_consumer_commit_offset_async
 * commit. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_create(ottla_client* client, const char* group, bool auto_commit,
                                                             ottla_consumer** consumer) OTTLA_NOEXCEPT;

/* Subscribes to these topics, replacing any previous subscription. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_subscribe(ottla_consumer* consumer, size_t topic_count,
                                                                const char* const* topics) OTTLA_NOEXCEPT;

/* Subscribes to every topic whose full name matches a regular expression (RE2 syntax). The consumer checks for new
 * topics every metadata.max.age.ms. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_subscribe_pattern(ottla_consumer* consumer,
                                                                        const char* pattern) OTTLA_NOEXCEPT;

/* Assigns partitions manually. `topics` and `partitions` each have `count` elements. The call replaces any previous
 * assignment; partitions that stay assigned keep their positions. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_assign(ottla_consumer* consumer, size_t count,
                                                             const char* const* topics,
                                                             const int32_t* partitions) OTTLA_NOEXCEPT;

#define OTTLA_PARTITION_ASSIGNED 1 /* assigned to this consumer */
#define OTTLA_PARTITION_REVOKED  2 /* revoked; its offset can be committed until the next ottla_consumer_poll */
#define OTTLA_PARTITION_LOST     3 /* lost; another member may already own it */

/* Returns the assignment changes since the last call, as events. Each event has one of OTTLA_PARTITION_... as its tag,
 * the topic as its text, and the partition. `changes` is NULL if there are none. While changes are pending,
 * ottla_consumer_poll returns immediately without records. The next ottla_consumer_poll after this call confirms that
 * the caller has handled them. Only consumers from ottla_consumer_create that subscribe to topics have changes.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_poll_rebalance(ottla_consumer* consumer,
                                                                     ottla_events** changes) OTTLA_NOEXCEPT;

/* The functions that take a single partition fail with INVALID_STATE if it is not assigned to the consumer. */

/* Sets the partition's position. The position is committed once the polled records below it are acknowledged.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_seek(ottla_consumer* consumer, const char* topic,
                                                           int32_t partition, int64_t offset) OTTLA_NOEXCEPT;

#define OTTLA_TIMESTAMP_LATEST   (-1) /* the last stable offset */
#define OTTLA_TIMESTAMP_EARLIEST (-2) /* the log start offset */

/* Seeks to the first record whose timestamp is `timestamp` or later. It also accepts one of OTTLA_TIMESTAMP_...
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_seek_to_timestamp(ottla_consumer* consumer, const char* topic,
                                                                        int32_t partition,
                                                                        int64_t timestamp) OTTLA_NOEXCEPT;

/* Stops polls from returning records from the partition until it is resumed. The partition stays assigned.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_pause(ottla_consumer* consumer, const char* topic,
                                                            int32_t partition) OTTLA_NOEXCEPT;

/* Resumes a paused partition from its current position. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_resume(ottla_consumer* consumer, const char* topic,
                                                             int32_t partition) OTTLA_NOEXCEPT;

/* Requests the offset of the next record. An event with the tag reports it as soon as it is known. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_position_async(ottla_consumer* consumer, const char* topic,
                                                                     int32_t partition, ottla_queue* queue,
                                                                     uint64_t tag) OTTLA_NOEXCEPT;

/* Commits `next_offset` for the partition, regardless of the stored offset. An event with the tag reports the result.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_commit_offset_async(ottla_consumer* consumer, const char* topic,
                                                                          int32_t partition, int64_t next_offset,
                                                                          ottla_queue* queue,
                                                                          uint64_t tag) OTTLA_NOEXCEPT;

/* Closes the consumer if it is open, and frees it. (since 0.1) */
OTTLA_API void ottla_consumer_destroy(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Returns the number of records, or 0 for NULL. (since 0.1) */
OTTLA_API size_t ottla_batch_count(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* Returns the topic that the records belong to. (since 0.1) */
OTTLA_API const char* ottla_batch_topic(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* Returns the partition that the records belong to. (since 0.1) */
OTTLA_API int32_t ottla_batch_partition(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* Returns the offset of each record. (since 0.1) */
OTTLA_API const int64_t* ottla_batch_offsets(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* Returns the timestamp of each record. (since 0.1) */
OTTLA_API const int64_t* ottla_batch_timestamps(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* Returns the keys. Key i is the part of `bytes` from bounds[i] to bounds[i + 1]. It is null if is_set[i] is 0.
 * (since 0.1) */
OTTLA_API void ottla_batch_keys(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                const uint8_t** is_set) OTTLA_NOEXCEPT;

/* Returns the values, in the same layout as ottla_batch_keys. (since 0.1) */
OTTLA_API void ottla_batch_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                  const uint8_t** is_set) OTTLA_NOEXCEPT;

/* Returns the bounds of each record's headers. Record i has the entries from bounds[i] to bounds[i + 1] of
 * ottla_batch_header_names and ottla_batch_header_values. (since 0.1) */
OTTLA_API const int64_t* ottla_batch_header_bounds(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* Returns the names of all headers, in the same layout as ottla_batch_keys. (since 0.1) */
OTTLA_API void ottla_batch_header_names(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                        const uint8_t** is_set) OTTLA_NOEXCEPT;

/* Returns the values of all headers, in the same layout as ottla_batch_keys. (since 0.1) */
OTTLA_API void ottla_batch_header_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                         const uint8_t** is_set) OTTLA_NOEXCEPT;

/* Frees the batch. (since 0.1) */
OTTLA_API void ottla_batch_destroy(ottla_batch* batch) OTTLA_NOEXCEPT;

/* The records that one poll read from all of a consumer's partitions, and the positions after that poll. It is
 * immutable, so several threads may use it. (provisional) */
typedef struct ottla_batches ottla_batches;

/* Waits up to `wait_ms` for any position to move, and then takes what has been fetched from all partitions, up to
 * `record_count_max` records and about 32 MiB. `batches` is set even if there are no records. Acknowledge the records
 * in the same way as those from ottla_consumer_poll.
 *
 * `topics`, `partitions` and `ends` each have `end_count` elements, and give end offsets for this call. No record at or
 * after an end offset is returned, and the position does not move past it. If all partitions are at their ends, the
 * call does not wait, and `at_end` is true. With auto.offset.reset=none, a position outside a partition's log fails
 * with OFFSET_OUT_OF_RANGE. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_poll_batches(ottla_consumer* consumer, size_t record_count_max,
                                                                   size_t end_count, const char* const* topics,
                                                                   const int32_t* partitions, const int64_t* ends,
                                                                   int64_t wait_ms, ottla_batches** batches,
                                                                   bool* at_end) OTTLA_NOEXCEPT;

/* Returns the number of partitions that were assigned to the consumer, with or without records, or 0 for NULL.
 * (provisional) */
OTTLA_API size_t ottla_batches_partition_count(const ottla_batches* batches) OTTLA_NOEXCEPT;

/* Describes the partition at `index`. `start_offset` and `next_offset` are its positions before and after the poll. A
 * position also moves past transaction markers and aborted records. `end_offset` comes from the latest fetch: it is the
 * last stable offset, or the high watermark with read_uncommitted. An offset that is not known yet is -1. Any of the
 * output pointers may be NULL. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_batches_partition(const ottla_batches* batches, size_t index,
                                                               const char** topic, int32_t* partition,
                                                               size_t* record_count, int64_t* start_offset,
                                                               int64_t* next_offset,
                                                               int64_t* end_offset) OTTLA_NOEXCEPT;

/* Exports the records of one topic without copying them, and may be called any number of times. The columns are the
 * same as in ottla_reader_export, with keys and values as bytes. The stream may outlive the handle. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_batches_export(const ottla_batches* batches, const char* topic,
                                                            struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Frees the batches. (provisional) */
OTTLA_API void ottla_batches_destroy(ottla_batches* batches) OTTLA_NOEXCEPT;

/* ---- Work queues ------------------------------------------------------------------------------------------------- */

/* A member of a share group. The group's workers share the records of their topics individually, and each record is a
 * job. A worker holds a job from ottla_worker_take until ottla_worker_finish, and keeps renewing the job's lock for up
 * to max.poll.interval.ms. If a lock or an outcome is lost, for example in a failover, the worker logs a warning and
 * the job is redelivered. (provisional) */
typedef struct ottla_worker ottla_worker;

/* Creates a worker, which joins its group on the first ottla_worker_take. With `follow` it never ends. Otherwise it
 * ends once the group has finished the jobs that existed when it joined. A new group gets the client's
 * auto.offset.reset and isolation.level, and a one-second back-off. Use the admin operation "configure_queue" to set
 * the number of attempts, the back-off and the dead-letter topic. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_open(ottla_client* client, const char* group, size_t topic_count,
                                                         const char* const* topics, bool follow,
                                                         ottla_worker** worker) OTTLA_NOEXCEPT;

/* Returns the next jobs, waiting up to `wait_ms` for them. The worker never holds more than `held_count_max` jobs,
 * including those from earlier calls. `batch` is NULL at the end, and then `at_end` is true. It is also NULL if no job
 * arrived in time. In that case the worker keeps fetching, so that jobs are ready for the next call. A call with a
 * `held_count_max` of 0 stops this fetching, and returns only the jobs that have already arrived. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_take(ottla_worker* worker, size_t held_count_max, int64_t wait_ms,
                                                         ottla_batch** batch, bool* at_end) OTTLA_NOEXCEPT;

/* For a worker's batch, returns how many times the group has delivered each job, starting at 1. Returns NULL for other
 * batches. (provisional) */
OTTLA_API const int32_t* ottla_batch_attempts(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* The outcomes of a job. (provisional) */
#define OTTLA_JOB_DONE      1 /* accepted */
#define OTTLA_JOB_RETRY     2 /* released, and redelivered unless this was its last attempt */
#define OTTLA_JOB_REJECT    3 /* rejected, and sent to the dead-letter topic if the group has one */
#define OTTLA_JOB_UNSTARTED 5 /* released before work on it began; Ottla does not count the attempt */

/* Sets a job's outcome to one of OTTLA_JOB_... The outcome is sent with the next fetch, or within 100 ms. The call has
 * no effect if the worker does not hold the job. If the worker lost the job and then took it again, the outcome applies
 * to the new attempt. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_finish(ottla_worker* worker, const char* topic, int32_t partition,
                                                           int64_t offset, int32_t outcome) OTTLA_NOEXCEPT;

/* Finishes a job with OTTLA_JOB_REJECT and a reason in UTF-8, which is truncated to 1000 bytes. Ottla writes the reason
 * to the dead letter's header __dlq.errors.message, unless the partition's leader changes first. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_reject(ottla_worker* worker, const char* topic, int32_t partition,
                                                           int64_t offset, const char* reason) OTTLA_NOEXCEPT;

/* Finishes a job with OTTLA_JOB_RETRY and a reason. If this was its last attempt, the dead letter has the reason, as
 * with ottla_worker_reject. The admin operation "revive_jobs" makes dead jobs available again. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_retry(ottla_worker* worker, const char* topic, int32_t partition,
                                                          int64_t offset, const char* reason) OTTLA_NOEXCEPT;

/* Whether the worker still holds a job, as far as it knows. If not, another worker may have the job, and the caller
 * should skip it. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_holds(ottla_worker* worker, const char* topic, int32_t partition,
                                                          int64_t offset, bool* holds) OTTLA_NOEXCEPT;

/* Waits up to `wait_ms` until the cluster has confirmed all outcomes so far. Fails if a lock or an outcome was lost
 * since the last commit. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_commit(ottla_worker* worker, int64_t wait_ms) OTTLA_NOEXCEPT;

/* Sends the outcomes, releases the unfinished jobs, and leaves the group. Each released job uses up an attempt, so
 * first finish the jobs that you have not started with OTTLA_JOB_UNSTARTED. Closing twice is allowed. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_close(ottla_worker* worker) OTTLA_NOEXCEPT;

/* For event loops: adds one event with the tag to the queue as soon as ottla_worker_take should be called again. This
 * happens immediately, unless the last take returned no job. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_notify_readable(ottla_worker* worker, ottla_queue* queue,
                                                                    uint64_t tag) OTTLA_NOEXCEPT;

/* Commits without waiting. An event with the tag reports the result. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_commit_async(ottla_worker* worker, ottla_queue* queue,
                                                                 uint64_t tag) OTTLA_NOEXCEPT;

/* Closes without waiting. An event with the tag arrives once the worker has left the group. The worker counts as closed
 * immediately. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_close_async(ottla_worker* worker, ottla_queue* queue,
                                                                uint64_t tag) OTTLA_NOEXCEPT;

/* Closes the worker, and frees it. (provisional) */
OTTLA_API void ottla_worker_destroy(ottla_worker* worker) OTTLA_NOEXCEPT;

/* ---- Schemas ----------------------------------------------------------------------------------------------------- */

/* A client for a schema registry: either the cluster's own, or any other that has Confluent's REST API. Calls block the
 * calling thread for up to `wait_ms`, and retry during that time. With a `wait_ms` of 0 they answer from the cache, or
 * fail with TIMED_OUT without sending anything. An event loop can therefore try 0 first, and then repeat the call in
 * another thread.
 *
 * Calls fail with RESOURCE_NOT_FOUND for an unknown subject, version or id; with POLICY_VIOLATION for an incompatible
 * schema; with INVALID_ARGUMENT for an invalid schema; with SASL_AUTHENTICATION_FAILED or TOPIC_AUTHORIZATION_FAILED;
 * with TIMED_OUT if the registry does not respond; and with INVALID_STATE if no registry is known. The error message
 * includes the registry's own message and code.
 *
 * Values are passed as plain JSON. Bytes are base64, decimals keep all their digits, and dates and times are ISO 8601.
 * A union is written as its value, or as {"BRANCH": value} if two branches look alike. (provisional) */
typedef struct ottla_registry ottla_registry;

/* Creates a registry client without connecting yet. It uses the settings of `client`, overridden by those in `options`;
 * either one may be NULL, but not both. The setting schema.registry.url takes comma-separated URLs, and
 * basic.auth.user.info takes USER:PASSWORD. If no URL is set, the client asks its cluster for the URL of the built-in
 * registry, and sends its own credentials there. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_open(ottla_client* client, const ottla_options* options,
                                                           ottla_registry** registry) OTTLA_NOEXCEPT;

/* Returns the registry's URLs without credentials, or "" if neither a setting nor a broker provides one.
 * (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_url(ottla_registry* registry, int64_t wait_ms,
                                                          const char** url) OTTLA_NOEXCEPT;

/* Sends any REST request, such as "GET" and "/subjects?deleted=true". `body` is JSON, or NULL. The returned error says
 * only whether a response arrived; the registry's own errors are in `status` and `response`. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_request(ottla_registry* registry, const char* method,
                                                              const char* target, const char* body, int64_t wait_ms,
                                                              int32_t* status, ottla_buffer** response) OTTLA_NOEXCEPT;

/* The schema formats. (provisional) */
#define OTTLA_SCHEMA_AVRO     1
#define OTTLA_SCHEMA_JSON     2
#define OTTLA_SCHEMA_PROTOBUF 3

/* Registers a schema as the next version of a subject, unless the subject already has it. `type` is one of
 * OTTLA_SCHEMA_... For Protobuf, `text` may also be a FileDescriptorProto in base64. `references` is NULL, or JSON such
 * as [{"name": "shop.Money", "subject": "money", "version": 1}]. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_register(ottla_registry* registry, const char* subject,
                                                               int32_t type, const char* text, const char* references,
                                                               int64_t wait_ms, ottla_schema** schema) OTTLA_NOEXCEPT;

/* Looks a schema up among the versions of a subject, without registering it. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_lookup(ottla_registry* registry, const char* subject,
                                                             int32_t type, const char* text, const char* references,
                                                             int64_t wait_ms, ottla_schema** schema) OTTLA_NOEXCEPT;

/* Parses a schema for reading records. The schema does not have to be registered, and only its references are fetched.
 * The result has no id, so it cannot be used to encode. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_parse(ottla_registry* registry, int32_t type, const char* text,
                                                            const char* references, int64_t wait_ms,
                                                            ottla_schema** schema) OTTLA_NOEXCEPT;

/* Selects the latest version of a subject, which is never cached. (provisional) */
#define OTTLA_SCHEMA_VERSION_LATEST (-1)

/* Fetches a version of a subject. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_get_version(ottla_registry* registry, const char* subject,
                                                                  int32_t version, int64_t wait_ms,
                                                                  ottla_schema** schema) OTTLA_NOEXCEPT;

/* Fetches a schema by its id. `subject` selects the context, and may be NULL. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_get_id(ottla_registry* registry, const char* subject, int32_t id,
                                                             int64_t wait_ms, ottla_schema** schema) OTTLA_NOEXCEPT;

/* Closes the connections and releases the client. Decoders keep working with the schemas that they have already
 * fetched, and fail with CLOSED when they need another. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_close(ottla_registry* registry) OTTLA_NOEXCEPT;

/* Frees the handle. If it was not closed first, its decoders keep the connections open. (provisional) */
OTTLA_API void ottla_registry_destroy(ottla_registry* registry) OTTLA_NOEXCEPT;

/* Like ottla_registry_parse, but without a registry. Each of the `reference_count` references consists of a name and a
 * previously parsed schema. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_schema_parse(int32_t type, const char* text, size_t reference_count,
                                                          const char* const* names,
                                                          const ottla_schema* const* references,
                                                          ottla_schema** schema) OTTLA_NOEXCEPT;

/* Returns the schema's id, or -1 if it has none. (provisional) */
OTTLA_API int32_t ottla_schema_id(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* Returns the schema's version in the requested subject, or -1 if it is unknown. (provisional) */
OTTLA_API int32_t ottla_schema_version(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* Returns one of OTTLA_SCHEMA_..., or 0 for NULL. (provisional) */
OTTLA_API int32_t ottla_schema_type(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* Returns the schema's text. (provisional) */
OTTLA_API const char* ottla_schema_text(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* Describes the schema's values, in the same way for every format. `message` is the full name of a Protobuf message, or
 * NULL for the first one. The description is a JSON array of types, whose first element is the type of the whole value.
 * Each type has a "kind": null, boolean, int32, int64, uint32, uint64, float32, float64, string, uuid, enumeration,
 * bytes, decimal, date, time, timestamp, list, map, record, choice or json. Where applicable, it also has "name",
 * "precision", "scale", "local", "ambiguous" (a choice whose values name their branch), and "children": [{"name": "id",
 * "type": INDEX}]. The children are a list's element, a map's key and value, a record's fields, or a choice's branches.
 * (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_schema_describe(const ottla_schema* schema, const char* message,
                                                             ottla_buffer** description) OTTLA_NOEXCEPT;

/* Encodes a plain JSON value as a record key or value in Confluent's wire format, prefixed with the schema's id. If the
 * value does not match the schema, the call fails with INVALID_RECORD and names the field. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_schema_encode(const ottla_schema* schema, const char* message,
                                                           const char* json, size_t json_size,
                                                           ottla_buffer** encoded) OTTLA_NOEXCEPT;

/* Frees the schema. (provisional) */
OTTLA_API void ottla_schema_destroy(ottla_schema* schema) OTTLA_NOEXCEPT;

/* Decodes keys or values. Each one identifies its schema with an id prefix, or with a GUID in a header.
 * (provisional) */
typedef struct ottla_decoder ottla_decoder;

/* Decoded keys or values, stored as columns. (provisional) */
typedef struct ottla_decoded ottla_decoded;

/* Creates a decoder. `subject` selects the context for schema ids, and may be NULL. If a `reader` schema is given,
 * every value is resolved to it, or to its Protobuf `message`. If `reader` is NULL, each value keeps the schema that it
 * was written with. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_decoder_open(ottla_registry* registry, const char* subject,
                                                          const ottla_schema* reader, const char* message,
                                                          ottla_decoder** decoder) OTTLA_NOEXCEPT;

/* Decodes one key or value. `header` is the value of the record's header __key_schema_id or __value_schema_id, or NULL.
 * `decoded` has one row. Fails with INVALID_RECORD if the bytes cannot be decoded, or refer to an unknown schema.
 * (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_decoder_decode(ottla_decoder* decoder, const void* data, size_t size,
                                                            const void* header, size_t header_size, int64_t wait_ms,
                                                            ottla_decoded** decoded) OTTLA_NOEXCEPT;

/* Decodes the values of a batch, or its keys if `keys` is true. `decoded` has one row per record. A record that cannot
 * be decoded does not fail the call; its row has an error instead. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_decoder_decode_batch(ottla_decoder* decoder, const ottla_batch* batch,
                                                                  bool keys, int64_t wait_ms,
                                                                  ottla_decoded** decoded) OTTLA_NOEXCEPT;

/* Like ottla_reader_export, but a column that has a decoder gets the type of that decoder's reader schema. Either
 * decoder may be NULL, and both may be destroyed after this call. A record that cannot be decoded ends the stream with
 * an error that names its offset; with `bad_as_null` its cell is null instead. Reading each table waits up to `wait_ms`
 * for the registry. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_export_typed(ottla_reader* reader, bool text_keys, bool text_values,
                                                                 const ottla_decoder* keys, const ottla_decoder* values,
                                                                 bool bad_as_null, int64_t wait_ms,
                                                                 struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Decodes the records of one topic. `decoded` contains only that topic, and its export has three more columns:
 * decoded_key and decoded_value, which have the types of the decoders' reader schemas, and problem. Either decoder may
 * be NULL, in which case its column is left out. A cell that cannot be decoded is null, and problem gives the reason as
 * text. A registry error fails the call. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_batches_decode(const ottla_batches* batches, const char* topic,
                                                            const ottla_decoder* keys, const ottla_decoder* values,
                                                            int64_t wait_ms, ottla_batches** decoded) OTTLA_NOEXCEPT;

/* Frees the decoder. (provisional) */
OTTLA_API void ottla_decoder_destroy(ottla_decoder* decoder) OTTLA_NOEXCEPT;

/* Returns the values as plain JSON, in the same layout as ottla_batch_keys. A row is null if the key or value was null,
 * or could not be decoded. (provisional) */
OTTLA_API void ottla_decoded_json(const ottla_decoded* decoded, const int64_t** bounds, const uint8_t** bytes,
                                  const uint8_t** is_set) OTTLA_NOEXCEPT;

/* Returns the reason why a row could not be decoded, or NULL if it was decoded. (provisional) */
OTTLA_API const char* ottla_decoded_error(const ottla_decoded* decoded, size_t index) OTTLA_NOEXCEPT;

/* Returns each row's type as a zero-based index into this result's types, or -1 if the row is null. (provisional) */
OTTLA_API const int32_t* ottla_decoded_types(const ottla_decoded* decoded) OTTLA_NOEXCEPT;

/* Returns the type at this index in the format of ottla_schema_describe, or NULL if there is no such type.
 * (provisional) */
OTTLA_API const char* ottla_decoded_description(const ottla_decoded* decoded, int32_t type) OTTLA_NOEXCEPT;

/* Frees the result. (provisional) */
OTTLA_API void ottla_decoded_destroy(ottla_decoded* decoded) OTTLA_NOEXCEPT;

/* ---- A simulation ------------------------------------------------------------------------------------------------ */

/* A cluster with simulated time, network and disks. It runs the real broker code, but the caller decides when time
 * passes and what breaks. The same options, seed and commands always give byte-identical results.
 *
 *   ottla_simulation_execute(simulation, "topic orders replication_factor=3", &result);
 *   ottla_simulation_execute(simulation, "producer orders acks=all every_ms=1", &result);   "producer-1"
 *   ottla_simulation_execute(simulation, "run 60", &result);
 *   ottla_simulation_execute(simulation, "kill leader", &result);
 *   ottla_simulation_execute(simulation, "explain orders", &result);   "The high watermark is at ..."
 *   ottla_simulation_export(simulation, "history orders", &stream);
 *
 * docs/internals/simulation-commands.md lists all commands. The error for an invalid command lists the valid forms.
 * (provisional) */
typedef struct ottla_simulation ottla_simulation;

/* Starts a simulation with its clock at 0. It uses only the settings and the node count from `options`, which may be
 * NULL. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_open(const ottla_options* options, uint64_t seed,
                                                             ottla_simulation** simulation) OTTLA_NOEXCEPT;

/* Executes a command or a query. `result` is "" if there is no output. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_execute(ottla_simulation* simulation, const char* line,
                                                                const char** result) OTTLA_NOEXCEPT;

/* Executes a query whose result is a table. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_export(ottla_simulation* simulation, const char* line,
                                                               struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Creates a second simulation that replays the same steps and stops after `to_us` microseconds. A step at exactly that
 * time is not replayed. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_rewind(ottla_simulation* simulation, int64_t to_us,
                                                               ottla_simulation** earlier) OTTLA_NOEXCEPT;

/* Returns the URL of a page that shows the simulation in its current state, with a time slider. The first call opens a
 * loopback port, which stays open until the simulation is destroyed. The page replays the steps, and does not change
 * this simulation. (provisional) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_console_url(ottla_simulation* simulation,
                                                                    const char** url) OTTLA_NOEXCEPT;

/* Frees the simulation. (provisional) */
OTTLA_API void ottla_simulation_destroy(ottla_simulation* simulation) OTTLA_NOEXCEPT;

#ifdef __cplusplus
}
#endif

#endif /* OTTLA_OTTLA_H */
