/* Ottla from C: a Kafka-compatible cluster inside this process. Strict C11, and C++ too.
 *
 *   ottla_cluster* cluster;
 *   ottla_error* error = ottla_cluster_open(NULL, &cluster);
 *   const char* servers;
 *   error = ottla_cluster_bootstrap_servers(cluster, &servers);   "127.0.0.1:40123": any Kafka client connects
 *   ottla_cluster_destroy(cluster);                               the port is free and the files are gone
 *
 * This is the library's only API: ottla.hpp, the Python package and all other languages are built on it. Every
 * function follows the conventions below.
 *
 * 1. NAMES. A function is called ottla_<noun>_<verb>, and the noun is a handle. Units and kinds come last: _ms, _count
 *    (of things), _size (bytes), _end (exclusive). Settings and errors have the names that Kafka gives them. A verb
 *    that waits in Kafka's clients (flush, commit, close) waits here too. With _async it reports by an event instead.
 *
 * 2. HANDLES are opaque. Each has one owner, who ends it with ottla_<noun>_destroy. Destroying NULL does nothing. A
 *    handle that has work to finish also has a _close, which finishes it and may fail. Closing twice is allowed. After
 *    a close, every other call returns OTTLA_ERROR_CLOSED until the handle is destroyed. Destroying an open handle
 *    closes it first and ignores errors of that close. A handle that was opened on another one (a producer on a
 *    cluster) keeps alive what it needs, so handles may be destroyed in any order.
 *
 * 3. ERRORS. A function that may fail returns an ottla_error*. NULL means success; any other value belongs to the
 *    caller, who must destroy it. Results come through pointers, which are the last parameters; after a failure they
 *    hold NULL or 0. To decide how to react, use the predicates (retriable, fatal, abortable) and never compare texts.
 *    Codes from -1 up are Kafka's, lower ones are Ottla's. New codes may appear, so treat an unknown one by its
 *    predicates.
 *
 * 4. STRINGS are UTF-8 and end in '\0'. The library copies the strings that it is given. A string that it returns
 *    belongs to the handle that returned it, and lives until that handle is destroyed. Bytes (keys, values, headers)
 *    are passed as data and size and may contain any byte. Data of NULL means null, which differs from empty.
 *
 * 5. NUMBERS have fixed widths. Times are int64_t milliseconds since 1970. Time limits are int64_t milliseconds: 0 does
 *    not wait, -1 waits for ever. Sizes, counts and indexes in memory are size_t, and offsets are int64_t. No enum and
 *    no structure crosses the boundary. A choice is an int32_t with named values, and an unknown value is an error.
 *
 * 6. THREADS. Any thread may use any handle, and several threads may use one handle at the same time. The exceptions
 *    are errors, options, events and batches: only one thread at a time may use them. No call may follow or overlap the
 *    destroy. One thread may close a handle while another waits in a call on it; that call then returns
 *    OTTLA_ERROR_CLOSED. Nothing else cancels a waiting call, so give it a time limit. Opening and closing a cluster
 *    take no limit: they wait only for this machine's disk and for the log callback.
 *
 * 7. COMPLETIONS. An operation that takes longer than a look-up does not call back. The caller starts it with a queue
 *    (ottla_queue) and a uint64_t tag, and its result arrives in that queue as exactly one event with that tag. The
 *    caller polls the queue whenever it likes, and gets all events at once. The queue has a file descriptor that is
 *    readable as long as events are in it, for use with poll, epoll or asyncio; the caller never reads from it and
 *    never closes it. A queue has a bound, and an operation that would exceed it fails at once with
 *    OTTLA_ERROR_QUEUE_FULL.
 *
 * 8. BATCHES. Records are read in batches (ottla_batch), so a record needs no call of its own. A batch is a table of
 *    columns (offsets, timestamps, keys, ...). One call returns one column as arrays that belong to the batch and are
 *    valid until it is destroyed. Records are written one by one, and the library gathers them into batches.
 *
 * 9. ARROW. The structures of Arrow's C interfaces (ArrowSchema, ArrowArray, ArrowArrayStream) are the only ones with
 *    public members. Each has the release callback that Arrow defines.
 *
 * 10. VERSIONS. Every function states since which version it exists. Functions, types and constants are added but never
 *     changed or removed. A program runs with any library that is at least as new as the one it was
 *     built with. Symbols carry their version, so the loader refuses an older library when the program starts.
 *
 * 11. THE PROCESS belongs to the caller. The library installs no signal handler and changes no signal's disposition. It
 *    writes nothing to standard output or standard error, except before an abort (13). It sets no locale, no
 *    environment variable and no limit. Its threads block all signals. TMPDIR is the only environment variable that it
 *    reads. The only callback is the log's (ottla_options_set_log).
 *
 * 12. FORK. A handle belongs to the process that opened it. In a forked child every call on it fails at once with
 *    OTTLA_ERROR_INVALID_STATE. Destroying it there does not affect the parent's cluster. The child may open handles of
 *    its own. A child inherits the parent's ports and locks, like all descriptors: if the parent is killed, they stay
 *    taken until the child ends or executes another program.
 *
 * 13. ABORTS. The library prints a line to standard error and ends the process in four cases: one of its own invariants
 *    is broken (a cluster that continued could lose acknowledged records); it cannot get memory; it notices a handle
 *    that was destroyed or never was one; a cluster's log callback destroys that cluster. Passing NULL for a handle or
 *    a string does not abort but returns OTTLA_ERROR_INVALID_ARGUMENT. Functions that read an error take NULL as "no
 *    error".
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

/* The version of the library as text: "0.1.0". The text is never freed. (since 0.1) */
OTTLA_API const char* ottla_version(void) OTTLA_NOEXCEPT;

/* The version of the library as a number like OTTLA_VERSION_NUMBER: 1002003 is 1.2.3. (since 0.1) */
OTTLA_API int32_t ottla_version_number(void) OTTLA_NOEXCEPT;

/* ---- Errors ------------------------------------------------------------------------------------------------------ */

typedef struct ottla_error ottla_error;

/* One of OTTLA_ERROR_... (error_codes.h); OTTLA_ERROR_NONE if `error` is NULL. (since 0.1) */
OTTLA_API int32_t ottla_error_code(const ottla_error* error) OTTLA_NOEXCEPT;

/* The code in Kafka's spelling: "OFFSET_OUT_OF_RANGE". The text is never freed. (since 0.1) */
OTTLA_API const char* ottla_error_name(const ottla_error* error) OTTLA_NOEXCEPT;

/* A text for people: what went wrong, where, and what would be right; "" if `error` is NULL. (since 0.1) */
OTTLA_API const char* ottla_error_message(const ottla_error* error) OTTLA_NOEXCEPT;

/* The same call may succeed later. (since 0.1) */
OTTLA_API bool ottla_error_is_retriable(const ottla_error* error) OTTLA_NOEXCEPT;

/* The handle that returned the error can no longer be used: destroy it and open another. (since 0.1) */
OTTLA_API bool ottla_error_is_fatal(const ottla_error* error) OTTLA_NOEXCEPT;

/* The running transaction must be aborted; the producer can be used again after that. (since 0.1) */
OTTLA_API bool ottla_error_is_abortable(const ottla_error* error) OTTLA_NOEXCEPT;

/* Frees the error. (since 0.1) */
OTTLA_API void ottla_error_destroy(ottla_error* error) OTTLA_NOEXCEPT;

/* The table of codes, for bindings that turn them into types or constants of their language. A number that has no row
 * is treated as OTTLA_ERROR_UNKNOWN_SERVER_ERROR. The texts are never freed. */

/* The number of rows. (since 0.1) */
OTTLA_API size_t ottla_code_count(void) OTTLA_NOEXCEPT;

/* The code in a row; OTTLA_ERROR_UNKNOWN_SERVER_ERROR beyond the last row. (since 0.1) */
OTTLA_API int32_t ottla_code_at(size_t index) OTTLA_NOEXCEPT;

/* The name in Kafka's spelling: "OFFSET_OUT_OF_RANGE". (since 0.1) */
OTTLA_API const char* ottla_code_name(int32_t code) OTTLA_NOEXCEPT;

/* The description, in one sentence. (since 0.1) */
OTTLA_API const char* ottla_code_description(int32_t code) OTTLA_NOEXCEPT;

/* See ottla_error_is_retriable. (since 0.1) */
OTTLA_API bool ottla_code_is_retriable(int32_t code) OTTLA_NOEXCEPT;

/* See ottla_error_is_fatal. (since 0.1) */
OTTLA_API bool ottla_code_is_fatal(int32_t code) OTTLA_NOEXCEPT;

/* See ottla_error_is_abortable. (since 0.1) */
OTTLA_API bool ottla_code_is_abortable(int32_t code) OTTLA_NOEXCEPT;

/* ---- Options ----------------------------------------------------------------------------------------------------- */

/* The settings, the log callback and the number of nodes that something is opened with. One object may open several
 * things. */
typedef struct ottla_options ottla_options;

/* Makes options that leave every setting at its default. (since 0.1) */
OTTLA_API ottla_options* ottla_options_create(void) OTTLA_NOEXCEPT;

/* Sets a setting by Kafka's name. A later value replaces an earlier one. Name and value are checked when the options
 * are used: the error then names the setting, its value and what would be right. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_options_set(ottla_options* options, const char* name,
                                                         const char* value) OTTLA_NOEXCEPT;

/* Whether a scope, such as "node", "topic", "producer" or "consumer", has a setting of exactly this name. False for
 * NULL. (since 0.1) */
OTTLA_API bool ottla_setting_exists(const char* scope, const char* name) OTTLA_NOEXCEPT;

/* Sets how many nodes a cluster has: from 1, the default, to 100. Up to nine are all voters; of more, the first five
 * are. The number is checked when the options are used. So is the process's limit on file descriptors, which must
 * allow 32 for each of several nodes. The library does not raise it. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_options_set_node_count(ottla_options* options,
                                                                    int32_t count) OTTLA_NOEXCEPT;

#define OTTLA_LOG_DEBUG 0
#define OTTLA_LOG_INFO  1
#define OTTLA_LOG_WARN  2
#define OTTLA_LOG_ERROR 3

/* Receives one line of the log, in logfmt and without its time: level=info msg="leads the metadata quorum" epoch=1
 * log_end=3. `line` is valid during the call.
 *
 * The callback usually runs on a thread of the library, one call at a time for each cluster, and the cluster waits for
 * it. So it should be brief, it must not wait for anything that waits for the cluster, and it must not throw or
 * longjmp. It cannot close the cluster (OTTLA_ERROR_INVALID_STATE), and destroying the cluster there ends the process:
 * leave both to another thread. */
typedef void (*ottla_log_callback)(void* context, int32_t level, const char* line);

/* Sets the log callback; without one, or with NULL, nothing is logged. The setting ottla.log.level (default: info) is
 * the lowest level that a cluster logs. Once its close has returned, the cluster does not call the callback again. A
 * client logs warnings that no call can return, until it and all handles that were opened on it are destroyed.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_options_set_log(ottla_options* options, ottla_log_callback callback,
                                                             void* context) OTTLA_NOEXCEPT;

/* Frees the options. Handles that were opened with them stay open. (since 0.1) */
OTTLA_API void ottla_options_destroy(ottla_options* options) OTTLA_NOEXCEPT;

/* ---- A cluster in this process ----------------------------------------------------------------------------------- */

/* A cluster whose nodes, one or several, all run in this process. */
typedef struct ottla_cluster ottla_cluster;

/* Starts a cluster and returns when it serves clients. `options` may be NULL.
 *
 * By default the cluster listens on a free port of 127.0.0.1, and keeps its data in a new directory under TMPDIR (or
 * /tmp) that is removed when it closes. If the process is killed, the next open removes that directory; it never
 * touches one that is in use. To keep the data, name a directory in the setting log.dirs (or log.dir). The settings are
 * those of a node, with the defaults of embedded clusters (docs/reference/settings.md).
 *
 * Several nodes share the threads of the cluster. The first one listens as the setting listeners says, and each other
 * at the next port, or at a free one if the setting has port 0. Each keeps its data in a subdirectory: node-1,
 * node-2 and so on. A directory that is kept opens again with as many nodes as before, or with more.
 *
 * Fails with UNKNOWN_SETTING, BAD_SETTING or UNSUPPORTED_SETTING; with NO_SUCH_FILE, DIRECTORY_IN_USE, DISK_FULL or
 * DISK_FAILED; with ADDRESS_IN_USE; with INVALID_ARGUMENT if TMPDIR contains a comma; with OUT_OF_RESOURCES, which is
 * retriable, if the system has no thread or descriptor left. A failed open leaves no thread, port or temporary
 * directory behind. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_open(const ottla_options* options,
                                                          ottla_cluster** cluster) OTTLA_NOEXCEPT;

/* The value for the clients' setting bootstrap.servers: "127.0.0.1:40123" or "[::1]:40123". The addresses of several
 * nodes are separated by commas. After a node was added, the next call has its address too. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_bootstrap_servers(const ottla_cluster* cluster,
                                                                       const char** servers) OTTLA_NOEXCEPT;

/* The directory that holds the data of all nodes; the first one if there are several directories. In a cluster that
 * was opened with one node, it holds only that node's data. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_data_directory(const ottla_cluster* cluster,
                                                                    const char** directory) OTTLA_NOEXCEPT;

/* The URL of the cluster's schema registry: "http://127.0.0.1:40124". The first call opens its port, which all nodes
 * share, and which stays open when one is killed. The text lives as long as the handle. Fails with INVALID_STATE if the
 * setting ottla.schema.registry.listener is off, and with OUT_OF_RESOURCES. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_schema_registry_url(ottla_cluster* cluster,
                                                                         const char** url) OTTLA_NOEXCEPT;

/* The URL of the cluster's web console, for a browser on this machine. The first call opens its port on loopback, which
 * stays open until the cluster closes. The URL has a token: whoever knows it can do what a client can, and kill nodes.
 * Fails with INVALID_STATE if ottla.console.listener is off. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_console_url(ottla_cluster* cluster,
                                                                 const char** url) OTTLA_NOEXCEPT;

/* Ends one node as kill -9 ends a process. `number` counts from 1, and is the node's id in a cluster of several. Fails
 * with INVALID_STATE if the node does not run. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_kill_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Shuts one node down cleanly, as SIGTERM does: it hands its partitions over to other leaders, answers the requests that
 * it has begun, and syncs its files. Fails with INVALID_STATE if the node does not run or is paused, and with TIMED_OUT
 * if it had to be killed after 30 seconds. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_stop_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Restarts a node that was stopped or killed, with its data and at its port. Returns when it serves clients, or at once
 * if most nodes are down or a link is cut. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_start_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Stops and restarts each node in turn, the controller last. Before and after each, it waits until all replicas are in
 * sync. Fails with INVALID_STATE if a node does not run or is paused, or a link is cut. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_rolling_restart(ottla_cluster* cluster,
                                                                     int64_t wait_ms) OTTLA_NOEXCEPT;

/* Starts a further node, and returns its number when it serves clients. After TIMED_OUT the node stays, and continues to
 * join. The only node of a temporary cluster restarts for this. Fails with INVALID_STATE if most voters are down, or if
 * a single node has its data in log.dirs. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_add_node(ottla_cluster* cluster, int64_t wait_ms,
                                                              int32_t* number) OTTLA_NOEXCEPT;

/* The id of the active controller, which the functions for nodes take as a number. It waits for an election. Fails with
 * INVALID_STATE if most voters are down. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_controller(ottla_cluster* cluster, int64_t wait_ms,
                                                                int32_t* number) OTTLA_NOEXCEPT;

/* Pauses one node, as SIGSTOP pauses a process: it keeps its ports and its connections, and does nothing. It can be
 * killed, too. Closing the cluster resumes it. Fails with INVALID_STATE if the node does not run or is paused already.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_pause_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

/* Resumes a paused node. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_resume_node(ottla_cluster* cluster, int32_t number) OTTLA_NOEXCEPT;

#define OTTLA_NODE_RUNNING 1
#define OTTLA_NODE_PAUSED  2
#define OTTLA_NODE_KILLED  3
#define OTTLA_NODE_STOPPED 4

/* The state of one node: one of OTTLA_NODE_... (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_node_state(ottla_cluster* cluster, int32_t number,
                                                                int32_t* state) OTTLA_NOEXCEPT;

/* Cuts the link between two nodes, as a network partition does: no message passes between them. Clients still reach
 * both. Fails with INVALID_STATE if the link is cut already. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_cut_link(ottla_cluster* cluster, int32_t one,
                                                              int32_t other) OTTLA_NOEXCEPT;

/* Heals a link that was cut. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_heal_link(ottla_cluster* cluster, int32_t one,
                                                               int32_t other) OTTLA_NOEXCEPT;

/* Bytes that a call has made. */
typedef struct ottla_buffer ottla_buffer;

/* The bytes. A '\0' follows them, so a text can be used as a string. (since 0.1) */
OTTLA_API const char* ottla_buffer_data(const ottla_buffer* buffer) OTTLA_NOEXCEPT;

/* Their number; 0 for NULL. (since 0.1) */
OTTLA_API size_t ottla_buffer_size(const ottla_buffer* buffer) OTTLA_NOEXCEPT;

/* Frees the buffer. (since 0.1) */
OTTLA_API void ottla_buffer_destroy(ottla_buffer* buffer) OTTLA_NOEXCEPT;

/* Causes, lists or ends a fault: "inject", "move_leader", "advance_time", "heal". docs/reference/faults.md lists all
 * operations. `arguments` is a JSON object, or NULL. The call returns when every node that runs shows the effect. The
 * result is JSON; `result` may be NULL. An unknown operation or a wrong argument fails with INVALID_ARGUMENT. If another
 * thread closes the cluster, the call fails with CLOSED. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_fault(ottla_cluster* cluster, const char* operation,
                                                           const char* arguments, int64_t wait_ms,
                                                           ottla_buffer** result) OTTLA_NOEXCEPT;

/* Waits until all replicas of all partitions are in sync. The error TIMED_OUT names an under-replicated partition and
 * the reason. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_wait(ottla_cluster* cluster, int64_t wait_ms) OTTLA_NOEXCEPT;

/* Stops the cluster. One that keeps its data first completes the requests in progress, and syncs its files; one in a
 * temporary directory removes them. When the call returns, all connections are closed and the ports are free. Closing a
 * closed cluster succeeds. The call fails if the cluster had stopped earlier because of an error, or if a file could
 * not be written or removed; the cluster is closed anyway. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_cluster_close(ottla_cluster* cluster) OTTLA_NOEXCEPT;

/* Closes the cluster if it is open, and frees it. (since 0.1) */
OTTLA_API void ottla_cluster_destroy(ottla_cluster* cluster) OTTLA_NOEXCEPT;

/* ---- Results ----------------------------------------------------------------------------------------------------- */

/* A completion queue (convention 7). */
typedef struct ottla_queue ottla_queue;

/* Creates a queue for at most `limit` operations that are in flight or whose results were not polled yet.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_queue_open(size_t limit, ottla_queue** queue) OTTLA_NOEXCEPT;

/* The file descriptor that is readable as long as results are in the queue. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_queue_fd(ottla_queue* queue, int32_t* fd) OTTLA_NOEXCEPT;

/* Results that were polled from a queue, as columns. */
typedef struct ottla_events ottla_events;

/* Removes all results from the queue, and waits up to `wait_ms` for the first one. `events` is NULL if none arrived.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_queue_poll(ottla_queue* queue, int64_t wait_ms,
                                                        ottla_events** events) OTTLA_NOEXCEPT;

/* Frees the queue. Operations in flight continue, and their results are dropped. (since 0.1) */
OTTLA_API void ottla_queue_destroy(ottla_queue* queue) OTTLA_NOEXCEPT;

/* The number of events; 0 for NULL. (since 0.1) */
OTTLA_API size_t ottla_events_count(const ottla_events* events) OTTLA_NOEXCEPT;

/* The tags of the operations. (since 0.1) */
OTTLA_API const uint64_t* ottla_events_tags(const ottla_events* events) OTTLA_NOEXCEPT;

/* Their error codes; OTTLA_ERROR_NONE after a success. (since 0.1) */
OTTLA_API const int32_t* ottla_events_codes(const ottla_events* events) OTTLA_NOEXCEPT;

/* For records: the partition; -1 for other operations. (since 0.1) */
OTTLA_API const int32_t* ottla_events_partitions(const ottla_events* events) OTTLA_NOEXCEPT;

/* For records: the offset where the record is stored; -1 if it is not stored or its offset is unknown. (since 0.1) */
OTTLA_API const int64_t* ottla_events_offsets(const ottla_events* events) OTTLA_NOEXCEPT;

/* The text of one event: JSON (ottla_client_admin, ottla_client_request), or an error message. "" if there is none.
 * (since 0.1) */
OTTLA_API const char* ottla_events_text(const ottla_events* events, size_t index) OTTLA_NOEXCEPT;

/* Frees the events. (since 0.1) */
OTTLA_API void ottla_events_destroy(ottla_events* events) OTTLA_NOEXCEPT;

/* ---- Clients ----------------------------------------------------------------------------------------------------- */

/* A connection to a cluster: one of this library, or any other that speaks Kafka's protocol. It has a thread. */
typedef struct ottla_client ottla_client;

/* Makes a client, which connects in the background. The options must have the setting bootstrap.servers, and may have
 * any other of Kafka's settings of producers and consumers. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_open(const ottla_options* options,
                                                         ottla_client** client) OTTLA_NOEXCEPT;

/* Waits until the client is connected to a broker at its advertised address. An error names the step that failed, for
 * instance when an advertised host name cannot be resolved. If a broker refuses the credentials, it returns
 * OTTLA_ERROR_SASL_AUTHENTICATION_FAILED at once, which is not retriable. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_connect(ottla_client* client, int64_t wait_ms) OTTLA_NOEXCEPT;

/* The same for event loops, which must not wait: adds one event with the tag to the queue as soon as the client is
 * connected. Its code is OTTLA_ERROR_SASL_AUTHENTICATION_FAILED if a broker has refused the credentials, and
 * OTTLA_ERROR_CLOSED if the client was destroyed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_notify_connected(ottla_client* client, ottla_queue* queue,
                                                                     uint64_t tag) OTTLA_NOEXCEPT;

/* Starts an admin operation, such as "create_topic", "describe_group", "describe_cluster", "can_stop" or
 * "finalize_upgrade". docs/reference/admin.md lists them all. `arguments` is a JSON object, or NULL. The operation finds
 * the responsible nodes, and is retried until the timeout. Its event has the result as JSON, or an error's code and
 * message. An unknown operation or a wrong argument fails at once with INVALID_ARGUMENT, and no event follows.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_admin(ottla_client* client, const char* operation,
                                                          const char* arguments, int64_t timeout_ms, ottla_queue* queue,
                                                          uint64_t tag) OTTLA_NOEXCEPT;

/* Sends any request of Kafka's protocol, once and without retries. `api` is its name ("CreateTopics"), and
 * `body` a JSON object with Kafka's field names; missing fields get their defaults. `to` is the destination: "" any
 * broker, "broker 2", "partition 0 of orders" its leader, "group billing" or "transaction t-1" its coordinator. The
 * response is the event's text, as JSON. The event's code reports only whether a response arrived; the broker's error
 * codes are in the response. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_client_request(ottla_client* client, const char* api, const char* body,
                                                            const char* to, int64_t timeout_ms, ottla_queue* queue,
                                                            uint64_t tag) OTTLA_NOEXCEPT;

/* Closes the connections, once the producers and readers of this client are destroyed too. (since 0.1) */
OTTLA_API void ottla_client_destroy(ottla_client* client) OTTLA_NOEXCEPT;

/* ---- Producing --------------------------------------------------------------------------------------------------- */

/* Sends records. */
typedef struct ottla_producer ottla_producer;

/* Reads topics as a member of a consumer group. */
typedef struct ottla_consumer ottla_consumer;

/* Creates a producer. The delivery reports of its records arrive in the queue. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_open(ottla_client* client, ottla_queue* queue,
                                                           ottla_producer** producer) OTTLA_NOEXCEPT;

/* Sends a record, which is copied. Its delivery report is an event with the tag. A `partition` of -1 partitions by key,
 * as Kafka's Java producer does. A `timestamp` of -1 means now, and a lower one is an INVALID_ARGUMENT.
 *
 * Fails with QUEUE_FULL if, after `wait_ms`, the buffer (buffer.memory) is still full or the topic's metadata are still
 * unknown. Then nothing was sent and no event follows: poll the queue, and try again. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send(ottla_producer* producer, const char* topic,
                                                           int32_t partition, int64_t timestamp, const void* key,
                                                           size_t key_size, const void* value, size_t value_size,
                                                           int64_t wait_ms, uint64_t tag) OTTLA_NOEXCEPT;

/* The same for a record with headers: `header_count` names, with values that may be NULL, and the values' sizes.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_with_headers(
    ottla_producer* producer, const char* topic, int32_t partition, int64_t timestamp, const void* key, size_t key_size,
    const void* value, size_t value_size, size_t header_count, const char* const* header_names,
    const void* const* header_values, const size_t* header_sizes, int64_t wait_ms, uint64_t tag) OTTLA_NOEXCEPT;

/* Adds one event with the tag to the queue as soon as a send that failed with QUEUE_FULL should be retried. So an event
 * loop can wait for buffer space. The event's code is OTTLA_ERROR_CLOSED if the producer was destroyed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_notify_writable(ottla_producer* producer, ottla_queue* queue,
                                                                      uint64_t tag) OTTLA_NOEXCEPT;

/* Sends `count` records with one call, which is faster than one by one. Their tags are `first_tag`, `first_tag` + 1 and
 * so on, and their timestamps are now. `keys` and `key_sizes` may be NULL. `sent_count` becomes the number of records
 * that were accepted: all, or those before the one that the error is about. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_many(ottla_producer* producer, const char* topic,
                                                                int32_t partition, size_t count,
                                                                const void* const* keys, const size_t* key_sizes,
                                                                const void* const* values, const size_t* value_sizes,
                                                                int64_t wait_ms, uint64_t first_tag,
                                                                size_t* sent_count) OTTLA_NOEXCEPT;

/* A table whose rows become records. */
typedef struct ottla_table ottla_table;

/* Opens a table from Arrow's C interface, and takes ownership of the stream. Each value is a JSON object with the
 * columns as its fields. `key` names the column that has the keys, and `timestamp` the one with the records'
 * timestamps; both may be NULL. Keys are text, or integers, which become their digits. In the JSON, timestamps become
 * ISO 8601. Fails with INVALID_ARGUMENT, and names the column, if a column cannot become JSON. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_table_open(struct ArrowArrayStream* stream, const char* key,
                                                        const char* timestamp, ottla_table** table) OTTLA_NOEXCEPT;

/* A parsed schema with its references. It never changes. */
typedef struct ottla_schema ottla_schema;

/* As ottla_table_open, but the schema encodes each row's JSON, as ottla_schema_encode does. Avro and Protobuf take NaN
 * and the infinities. A row that does not fit is an INVALID_ARGUMENT of ottla_producer_send_table, which names the
 * field. The schema and the message may be NULL. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_table_open_typed(struct ArrowArrayStream* stream, const char* key,
                                                              const char* timestamp, const ottla_schema* schema,
                                                              const char* message, ottla_table** table) OTTLA_NOEXCEPT;

/* Opens a table whose columns are the parts of records, and takes ownership of the stream. The columns are value and
 * optionally key (both bytes or text), timestamp (timestamps, or milliseconds since 1970), headers (lists of structs of
 * a name and a value, or maps) and partition. A null is a null key or value, the time now, no headers, or the partition
 * that the key chooses. A column offset is left out. Any other column, or another type, is an INVALID_ARGUMENT.
 *
 * With a schema, a column of text has plain JSON, which is encoded as by ottla_schema_encode. Bytes are always sent as
 * they are. The schemas and the messages may be NULL. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_table_open_records(struct ArrowArrayStream* stream,
                                                                const ottla_schema* key_schema, const char* key_message,
                                                                const ottla_schema* value_schema,
                                                                const char* value_message,
                                                                ottla_table** table) OTTLA_NOEXCEPT;

/* Sends the next rows of a table, about a thousand. Repeat it until `sent_count` is 0 without an error. Errors and tags
 * are those of ottla_producer_send_many. A row with NaN, an infinity, a date outside the years 0 to 9999 or a timestamp
 * before 1970 is an INVALID_ARGUMENT, after the rows before it were sent. Timestamps are rounded down to milliseconds.
 * In a transaction, the error may be that of an earlier record, which the commit would report too. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_table(ottla_producer* producer, const char* topic,
                                                                 ottla_table* table, int64_t wait_ms,
                                                                 uint64_t first_tag, size_t* sent_count) OTTLA_NOEXCEPT;

/* Frees the table. (since 0.1) */
OTTLA_API void ottla_table_destroy(ottla_table* table) OTTLA_NOEXCEPT;

/* Sends all records without waiting for linger.ms, and waits up to `wait_ms` until each is stored or has failed. Their
 * events are in the queue then, and only those tell which records have failed. Fails with TIMED_OUT if records are
 * still in flight. As in librdkafka, that includes records that other threads send meanwhile. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_flush(ottla_producer* producer, int64_t wait_ms) OTTLA_NOEXCEPT;

/* For event loops, which must not wait: sends all records without waiting for linger.ms, and returns at once.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_start_flush(ottla_producer* producer) OTTLA_NOEXCEPT;

/* Creates a transactional producer and initializes it. An event with the tag reports when older producers with the same
 * id are fenced and their open transaction is aborted. The setting transaction.timeout.ms limits a transaction.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_open_transactional(ottla_client* client, ottla_queue* queue,
                                                                         const char* transactional_id, uint64_t tag,
                                                                         ottla_producer** producer) OTTLA_NOEXCEPT;

/* Begins a transaction. All records that are sent until its end are in it. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_begin_transaction(ottla_producer* producer) OTTLA_NOEXCEPT;

/* Has the transaction commit the offsets after the consumer's unacknowledged records. Do not acknowledge those. Call
 * ottla_consumer_mark_committed after the commit, or ottla_consumer_rewind after an abort. It fails with
 * UNKNOWN_MEMBER_ID if the consumer has lost some of these records to another member; then abort.
 *
 * Call ottla_consumer_commit_acked between this call and the commit of the transaction. It waits for a commit of the
 * consumer that is under way, which could replace the transaction's offsets with older ones. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_offsets_to_transaction(
    ottla_producer* producer, ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Has the transaction commit `next_offset` for a group that has no members. All offsets of a transaction belong to one
 * group, and to any topics. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_producer_send_group_offset_to_transaction(
    ottla_producer* producer, const char* group, const char* topic, int32_t partition,
    int64_t next_offset) OTTLA_NOEXCEPT;

/* Waits until the transaction's records are stored, commits it, and waits for the result. delivery.timeout.ms limits
 * the first wait, and max.block.ms the second. After an error the transaction must be aborted. After TIMED_OUT it may
 * be committed all the same. (since 0.1) */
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

/* Frees the producer without waiting, as rd_kafka_destroy does, so call ottla_producer_flush first. Records in flight
 * get an event with OTTLA_ERROR_CLOSED, and may be stored anyway. (since 0.1) */
OTTLA_API void ottla_producer_destroy(ottla_producer* producer) OTTLA_NOEXCEPT;

/* ---- Consuming --------------------------------------------------------------------------------------------------- */

/* Records of one partition, as columns (convention 8). */
typedef struct ottla_batch ottla_batch;

/* Reads ranges of partitions. It knows nothing of groups. */
typedef struct ottla_reader ottla_reader;

/* Creates a reader. With `follow` it also reads ranges that have no end, on connections of its own. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_open(ottla_client* client, bool follow,
                                                         ottla_reader** reader) OTTLA_NOEXCEPT;

/* Adds a range: the records from offset `start` on, up to `end` or, with -1, for ever. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_add(ottla_reader* reader, const char* topic, int32_t partition,
                                                        int64_t start, int64_t end) OTTLA_NOEXCEPT;

/* Returns the next records, and waits for them up to `wait_ms`. `batch` is NULL if none arrived in time, or when all
 * ranges are read: then `at_end` is true. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_poll(ottla_reader* reader, int64_t wait_ms, ottla_batch** batch,
                                                         bool* at_end) OTTLA_NOEXCEPT;

/* Adds one event with the tag to the queue as soon as ottla_reader_poll should be called again. So an event loop can
 * wait for records: it polls with a `wait_ms` of 0, and calls this when it got none and is not at the end. The event's
 * code is OTTLA_ERROR_CLOSED if the reader was destroyed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_notify_readable(ottla_reader* reader, ottla_queue* queue,
                                                                    uint64_t tag) OTTLA_NOEXCEPT;

/* Turns the reader into a stream of tables, which other libraries read without copying. The columns are partition,
 * offset, timestamp, key, value and headers. Keys and values are bytes, or optionally text; a record that is not UTF-8
 * then ends the stream with an error. The stream owns the reader from now on: release it instead of destroying the
 * reader. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_export(ottla_reader* reader, bool text_keys, bool text_values,
                                                           struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Frees the reader. (since 0.1) */
OTTLA_API void ottla_reader_destroy(ottla_reader* reader) OTTLA_NOEXCEPT;

/* Creates a consumer that subscribes to the topics and handles rebalances by itself. With `follow` it never ends;
 * otherwise it ends when the group has read the records that are there now. So it also waits for the partitions of
 * other members, and takes over those of a member that was killed when its session times out. A group without committed
 * offsets starts at the earliest offset (auto.offset.reset).
 *
 * Open the client's transactional producer first. After a crash, a consumer with the same transactional id and topics
 * then gets this one's partitions at once. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_open(ottla_client* client, const char* group, size_t topic_count,
                                                           const char* const* topics, bool follow,
                                                           ottla_consumer** consumer) OTTLA_NOEXCEPT;

/* Returns up to `record_count_max` records, and waits for the first up to `wait_ms`. max.poll.records limits them too,
 * if it is set. `batch` is NULL if none arrived in time, or when everything is read: then `at_end` is true. A partition
 * moves to another member only when all its polled records are acknowledged. If the caller neither polls nor
 * acknowledges for max.poll.interval.ms, the member leaves the group, logs a warning, and rejoins at the next call.
 *
 * The consumer knows which records it has returned, so the caller needs no buffer and no offsets of its own. A polled
 * record is current until ottla_consumer_advance, and processed from then on. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_poll(ottla_consumer* consumer, size_t record_count_max,
                                                           int64_t wait_ms, ottla_batch** batch,
                                                           bool* at_end) OTTLA_NOEXCEPT;

/* Marks the current records as processed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_advance(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Whether any processed record is not acknowledged yet. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_has_processed(ottla_consumer* consumer,
                                                                    bool* has_any) OTTLA_NOEXCEPT;

/* Acknowledges the processed records. If they have led to records that are sent, wait until those are stored.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_ack_processed(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Has the next polls return the current records again, and with `processed_too` all that are not acknowledged.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_rewind(ottla_consumer* consumer,
                                                             bool processed_too) OTTLA_NOEXCEPT;

/* Whether the records of the last poll are still assigned to this member. If not, because its session or
 * max.poll.interval.ms has expired, another member gets them too, and the caller should skip the rest of the batch.
 * For a caller that uses ottla_consumer_advance, the answer covers all current records. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_is_assignment_valid(ottla_consumer* consumer,
                                                                          bool* is_valid) OTTLA_NOEXCEPT;

/* Acknowledges all records of the partition below `next_offset`. Only stored offsets are committed: every
 * auto.commit.interval.ms, before the partition is revoked, and at the close. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_store_offset(ottla_consumer* consumer, const char* topic,
                                                                   int32_t partition,
                                                                   int64_t next_offset) OTTLA_NOEXCEPT;

/* Acknowledges one record, independently of those before it. So several threads can share the work: the committed
 * offset never passes the first unacknowledged record. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_ack(ottla_consumer* consumer, const char* topic,
                                                          int32_t partition, int64_t offset) OTTLA_NOEXCEPT;

/* Records that the transaction has committed the offsets of ottla_producer_send_offsets_to_transaction. This
 * acknowledges their records. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_mark_committed(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* Commits the acknowledged records now, and waits up to `wait_ms` for the response. Unlike in Kafka's clients, a poll
 * acknowledges nothing. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_commit_acked(ottla_consumer* consumer,
                                                                   int64_t wait_ms) OTTLA_NOEXCEPT;

/* Commits the acknowledged records, and leaves the group. A poll that waits in another thread fails with CLOSED.
 * Closing twice is allowed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_close(ottla_consumer* consumer) OTTLA_NOEXCEPT;

/* For event loops, which must not wait. Adds one event with the tag to the queue as soon as ottla_consumer_poll should
 * be called again, as ottla_reader_notify_readable does for a reader. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_notify_readable(ottla_consumer* consumer, ottla_queue* queue,
                                                                      uint64_t tag) OTTLA_NOEXCEPT;

/* Commits without waiting, and retries for `timeout_ms`, or at least 5 s. An event with the tag reports the result.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_commit_acked_async(ottla_consumer* consumer, int64_t timeout_ms,
                                                                         ottla_queue* queue,
                                                                         uint64_t tag) OTTLA_NOEXCEPT;

/* Commits and leaves the group without waiting. An event with the tag reports the result of the commit, once the member
 * has left. The consumer counts as closed at once. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_close_async(ottla_consumer* consumer, ottla_queue* queue,
                                                                  uint64_t tag) OTTLA_NOEXCEPT;

/* Creates a consumer like Kafka's, which reads nothing until ottla_consumer_subscribe or ottla_consumer_assign. `group`
 * may be NULL: then it can neither commit nor subscribe. With `auto_commit` it commits the acknowledged records by
 * itself, as librdkafka does with enable.auto.offset.store=false. Otherwise only ottla_consumer_commit_acked and
 * ottla_consumer_commit_offset_async commit. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_create(ottla_client* client, const char* group, bool auto_commit,
                                                             ottla_consumer** consumer) OTTLA_NOEXCEPT;

/* Subscribes to these topics. The next call replaces the subscription. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_subscribe(ottla_consumer* consumer, size_t topic_count,
                                                                const char* const* topics) OTTLA_NOEXCEPT;

/* Subscribes to all topics whose whole names match a regular expression (RE2's syntax). It looks for new ones every
 * metadata.max.age.ms. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_subscribe_pattern(ottla_consumer* consumer,
                                                                        const char* pattern) OTTLA_NOEXCEPT;

/* Assigns partitions manually: `count` topics and as many partition numbers. The next call replaces them; those that
 * remain keep their positions. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_assign(ottla_consumer* consumer, size_t count,
                                                             const char* const* topics,
                                                             const int32_t* partitions) OTTLA_NOEXCEPT;

#define OTTLA_PARTITION_ASSIGNED 1 /* it is assigned to this consumer */
#define OTTLA_PARTITION_REVOKED  2 /* it is revoked; its offset can be committed until the next ottla_consumer_poll */
#define OTTLA_PARTITION_LOST     3 /* it is lost: another member may have it already */

/* Returns the assignment changes since the last call: events with one of the numbers above as their tag, the topic as
 * their text, and the partition. `changes` is NULL if there are none. While changes are pending, ottla_consumer_poll
 * returns at once and without records. The first ottla_consumer_poll after them confirms that the caller has handled
 * them. Only consumers of ottla_consumer_create that subscribe have changes. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_poll_rebalance(ottla_consumer* consumer,
                                                                     ottla_events** changes) OTTLA_NOEXCEPT;

/* The functions for single partitions fail with INVALID_STATE if the partition is not assigned to the consumer. */

/* Sets the position of the partition. It is committed once the polled records below it are acknowledged.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_seek(ottla_consumer* consumer, const char* topic,
                                                           int32_t partition, int64_t offset) OTTLA_NOEXCEPT;

#define OTTLA_TIMESTAMP_LATEST   (-1) /* the last stable offset */
#define OTTLA_TIMESTAMP_EARLIEST (-2) /* the log start offset */

/* Seeks to the first record with this timestamp or a later one, or to one of the values above. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_seek_to_timestamp(ottla_consumer* consumer, const char* topic,
                                                                        int32_t partition,
                                                                        int64_t timestamp) OTTLA_NOEXCEPT;

/* Polls return no records of the partition until it is resumed. It stays assigned. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_pause(ottla_consumer* consumer, const char* topic,
                                                            int32_t partition) OTTLA_NOEXCEPT;

/* Resumes a paused partition at its position. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_resume(ottla_consumer* consumer, const char* topic,
                                                             int32_t partition) OTTLA_NOEXCEPT;

/* An event with the tag reports the offset of the next record, as soon as it is known. (since 0.1) */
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

/* The number of records; 0 for NULL. (since 0.1) */
OTTLA_API size_t ottla_batch_count(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* The topic of all records in the batch. (since 0.1) */
OTTLA_API const char* ottla_batch_topic(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* The partition of all records in the batch. (since 0.1) */
OTTLA_API int32_t ottla_batch_partition(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* The offsets. (since 0.1) */
OTTLA_API const int64_t* ottla_batch_offsets(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* The timestamps. (since 0.1) */
OTTLA_API const int64_t* ottla_batch_timestamps(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* The keys. Key i is `bytes` from bounds[i] to bounds[i + 1]; it is null if is_set[i] is 0. (since 0.1) */
OTTLA_API void ottla_batch_keys(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                const uint8_t** is_set) OTTLA_NOEXCEPT;

/* The values, in the same form. (since 0.1) */
OTTLA_API void ottla_batch_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                  const uint8_t** is_set) OTTLA_NOEXCEPT;

/* The headers of record i are those from bounds[i] to bounds[i + 1] of the two columns below. (since 0.1) */
OTTLA_API const int64_t* ottla_batch_header_bounds(const ottla_batch* batch) OTTLA_NOEXCEPT;

/* The names of all headers. (since 0.1) */
OTTLA_API void ottla_batch_header_names(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                        const uint8_t** is_set) OTTLA_NOEXCEPT;

/* The values of all headers. (since 0.1) */
OTTLA_API void ottla_batch_header_values(const ottla_batch* batch, const int64_t** bounds, const uint8_t** bytes,
                                         const uint8_t** is_set) OTTLA_NOEXCEPT;

/* Frees the batch. (since 0.1) */
OTTLA_API void ottla_batch_destroy(ottla_batch* batch) OTTLA_NOEXCEPT;

/* The records that one poll has read from all partitions of a consumer, and the positions after it. It never changes,
 * so several threads may use it. */
typedef struct ottla_batches ottla_batches;

/* Waits up to `wait_ms` until a position moves, and then takes what has been fetched of all partitions: up to
 * `record_count_max` records, and about 32 MiB. `batches` is set also if there are none. The records are acknowledged
 * as those of ottla_consumer_poll are.
 *
 * `end_count` partitions, given by `topics` and `partitions`, stop at their `ends` in this call: no record from there
 * on is returned, and the position does not pass them. If all partitions are at their ends, the call does not wait, and
 * `at_end` is true. With auto.offset.reset=none, a position that a partition does not have is an OFFSET_OUT_OF_RANGE.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_consumer_poll_batches(ottla_consumer* consumer, size_t record_count_max,
                                                                   size_t end_count, const char* const* topics,
                                                                   const int32_t* partitions, const int64_t* ends,
                                                                   int64_t wait_ms, ottla_batches** batches,
                                                                   bool* at_end) OTTLA_NOEXCEPT;

/* The number of partitions that the consumer had, with or without records; 0 for NULL. (since 0.1) */
OTTLA_API size_t ottla_batches_partition_count(const ottla_batches* batches) OTTLA_NOEXCEPT;

/* Describes one of them. `start_offset` and `next_offset` are its positions before and after the poll. A position also
 * moves past transaction markers and aborted records. `end_offset` is what the latest fetch has told: the last stable
 * offset, or with read_uncommitted the high watermark. An offset that is not known yet is -1. Any of the pointers may
 * be NULL. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_batches_partition(const ottla_batches* batches, size_t index,
                                                               const char** topic, int32_t* partition,
                                                               size_t* record_count, int64_t* start_offset,
                                                               int64_t* next_offset,
                                                               int64_t* end_offset) OTTLA_NOEXCEPT;

/* Exports the records of one topic, any number of times and without copying them. The columns are those of
 * ottla_reader_export, with keys and values as bytes. The stream may outlive the handle. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_batches_export(const ottla_batches* batches, const char* topic,
                                                            struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Frees the batches. (since 0.1) */
OTTLA_API void ottla_batches_destroy(ottla_batches* batches) OTTLA_NOEXCEPT;

/* ---- Work queues ------------------------------------------------------------------------------------------------- */

/* A member of a share group. The workers of a group share the records of their topics one by one, as jobs. A worker
 * holds a job from ottla_worker_take until ottla_worker_finish, and renews its lock for up to max.poll.interval.ms. If a
 * lock or an outcome is lost, for instance in a failover, the worker logs a warning, and the job comes again. */
typedef struct ottla_worker ottla_worker;

/* Creates a worker, which joins its group at the first ottla_worker_take. With `follow` it never ends; otherwise it ends
 * when the group has finished the jobs that were there then. A new group gets the client's auto.offset.reset and
 * isolation.level, and a back-off of a second. The admin operation "configure_queue" sets the attempts, the back-off
 * and the dead-letter topic. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_open(ottla_client* client, const char* group, size_t topic_count,
                                                         const char* const* topics, bool follow,
                                                         ottla_worker** worker) OTTLA_NOEXCEPT;

/* Returns the next jobs, and waits for them up to `wait_ms`. The worker acquires only so many that it holds at most
 * `held_count_max`, counting those of earlier calls. `batch` is NULL at the end: then `at_end` is true. It is also NULL
 * if no job came in time: then the worker keeps asking, and has the jobs ready for the next call. A call with a
 * `held_count_max` of 0 ends that, and returns only what has come. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_take(ottla_worker* worker, size_t held_count_max, int64_t wait_ms,
                                                         ottla_batch** batch, bool* at_end) OTTLA_NOEXCEPT;

/* For a worker's batch: how often the group has delivered each job, from 1 on. NULL for other batches. (since 0.1) */
OTTLA_API const int32_t* ottla_batch_attempts(const ottla_batch* batch) OTTLA_NOEXCEPT;

#define OTTLA_JOB_DONE      1 /* it is accepted */
#define OTTLA_JOB_RETRY     2 /* it is released, and comes again unless this was its last attempt */
#define OTTLA_JOB_REJECT    3 /* it is given up, and goes to the dead-letter topic if the group has one */
#define OTTLA_JOB_UNSTARTED 5 /* it is released before its work began, and Ottla does not count the attempt */

/* Gives a job its outcome: one of OTTLA_JOB_... The outcome leaves with the next fetch, or within 100 ms. The call has
 * no effect if the worker does not hold the job. If the worker has lost the job and taken it again, the outcome counts
 * for the new attempt. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_finish(ottla_worker* worker, const char* topic, int32_t partition,
                                                           int64_t offset, int32_t outcome) OTTLA_NOEXCEPT;

/* Finishes a job with OTTLA_JOB_REJECT, and gives a reason in UTF-8, which is cut to 1000 bytes. Ottla writes it into
 * the header __dlq.errors.message of the dead letter, unless the partition's leader changes first. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_reject(ottla_worker* worker, const char* topic, int32_t partition,
                                                           int64_t offset, const char* reason) OTTLA_NOEXCEPT;

/* Whether the worker still holds a job, as far as it knows. If not, another worker may have the job, and the caller
 * should skip it. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_holds(ottla_worker* worker, const char* topic, int32_t partition,
                                                          int64_t offset, bool* holds) OTTLA_NOEXCEPT;

/* Waits up to `wait_ms` until the cluster has confirmed all outcomes so far. It fails if a lock or an outcome was lost
 * since the last commit. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_commit(ottla_worker* worker, int64_t wait_ms) OTTLA_NOEXCEPT;

/* Sends the outcomes, releases the other jobs, and leaves the group. Those lose an attempt, so first finish the ones
 * that were not begun with OTTLA_JOB_UNSTARTED. Closing twice is allowed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_close(ottla_worker* worker) OTTLA_NOEXCEPT;

/* For event loops, which must not wait. Adds one event with the tag to the queue as soon as ottla_worker_take should be
 * called again. That is at once, unless its last call returned no job. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_notify_readable(ottla_worker* worker, ottla_queue* queue,
                                                                    uint64_t tag) OTTLA_NOEXCEPT;

/* Commits without waiting. An event with the tag reports the result. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_commit_async(ottla_worker* worker, ottla_queue* queue,
                                                                 uint64_t tag) OTTLA_NOEXCEPT;

/* Closes without waiting. An event with the tag follows when the worker has left. It counts as closed at once.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_worker_close_async(ottla_worker* worker, ottla_queue* queue,
                                                                uint64_t tag) OTTLA_NOEXCEPT;

/* Closes the worker, and frees it. (since 0.1) */
OTTLA_API void ottla_worker_destroy(ottla_worker* worker) OTTLA_NOEXCEPT;

/* ---- Schemas ----------------------------------------------------------------------------------------------------- */

/* A client of a schema registry: the cluster's own, or any other with Confluent's REST API. Its calls wait in the
 * caller's thread, up to `wait_ms`, and retry meanwhile. With a `wait_ms` of 0 they answer from the cache, or fail with
 * TIMED_OUT and send nothing. So an event loop tries 0 first, and then repeats the call in another thread.
 *
 * They fail with RESOURCE_NOT_FOUND for an unknown subject, version or id; with POLICY_VIOLATION for an incompatible
 * schema; with INVALID_ARGUMENT for an invalid one; with SASL_AUTHENTICATION_FAILED or TOPIC_AUTHORIZATION_FAILED; with
 * TIMED_OUT if the registry does not answer; and with INVALID_STATE if no registry is known. The message has the
 * registry's text and its code.
 *
 * Values cross as plain JSON: bytes in base64, decimals with all their digits, dates and times in ISO 8601, and a union
 * as its value, or as {"BRANCH": value} if two branches look alike. */
typedef struct ottla_registry ottla_registry;

/* Makes a client of a registry, and connects to nothing yet. It has the settings of `client`, and then those of
 * `options`; one of the two may be NULL. The setting schema.registry.url has URLs, separated by commas, and
 * basic.auth.user.info has USER:PASSWORD. Without a URL the client's cluster is asked for that of its own registry,
 * which gets the client's credentials. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_open(ottla_client* client, const ottla_options* options,
                                                           ottla_registry** registry) OTTLA_NOEXCEPT;

/* The URLs of the registry, without credentials; "" if no setting and no broker names one. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_url(ottla_registry* registry, int64_t wait_ms,
                                                          const char** url) OTTLA_NOEXCEPT;

/* Sends any request of the REST API: "GET" and "/subjects?deleted=true". `body` is JSON, or NULL. The error reports
 * only whether a response arrived; the registry's own errors are in `status` and `response`. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_request(ottla_registry* registry, const char* method,
                                                              const char* target, const char* body, int64_t wait_ms,
                                                              int32_t* status, ottla_buffer** response) OTTLA_NOEXCEPT;

#define OTTLA_SCHEMA_AVRO     1
#define OTTLA_SCHEMA_JSON     2
#define OTTLA_SCHEMA_PROTOBUF 3

/* Registers a schema as the next version of a subject, unless the subject has it already. `type` is one of
 * OTTLA_SCHEMA_... A Protobuf text may be a FileDescriptorProto in base64. `references` is NULL, or JSON like
 * [{"name": "shop.Money", "subject": "money", "version": 1}]. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_register(ottla_registry* registry, const char* subject,
                                                               int32_t type, const char* text, const char* references,
                                                               int64_t wait_ms, ottla_schema** schema) OTTLA_NOEXCEPT;

/* Finds a schema among the versions of a subject, and registers nothing. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_lookup(ottla_registry* registry, const char* subject,
                                                             int32_t type, const char* text, const char* references,
                                                             int64_t wait_ms, ottla_schema** schema) OTTLA_NOEXCEPT;

/* Parses a schema that need not be registered, to read records with it. Only its references are fetched. It has no id,
 * so it cannot encode. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_parse(ottla_registry* registry, int32_t type, const char* text,
                                                            const char* references, int64_t wait_ms,
                                                            ottla_schema** schema) OTTLA_NOEXCEPT;

#define OTTLA_SCHEMA_VERSION_LATEST (-1) /* the registry is asked each time */

/* Fetches a version of a subject. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_get_version(ottla_registry* registry, const char* subject,
                                                                  int32_t version, int64_t wait_ms,
                                                                  ottla_schema** schema) OTTLA_NOEXCEPT;

/* Fetches the schema with an id. `subject` chooses the context, and may be NULL. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_get_id(ottla_registry* registry, const char* subject, int32_t id,
                                                             int64_t wait_ms, ottla_schema** schema) OTTLA_NOEXCEPT;

/* Closes the connections, and releases the client. Decoders go on with the schemas that they have fetched, and fail with
 * CLOSED where they need another. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_registry_close(ottla_registry* registry) OTTLA_NOEXCEPT;

/* Frees the handle. Unless it was closed, its decoders keep the connections. (since 0.1) */
OTTLA_API void ottla_registry_destroy(ottla_registry* registry) OTTLA_NOEXCEPT;

/* As ottla_registry_parse, but without a registry. Each of the `reference_count` references has a name, and a schema
 * that was parsed before. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_schema_parse(int32_t type, const char* text, size_t reference_count,
                                                          const char* const* names,
                                                          const ottla_schema* const* references,
                                                          ottla_schema** schema) OTTLA_NOEXCEPT;

/* The id; -1 if the schema has none. (since 0.1) */
OTTLA_API int32_t ottla_schema_id(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* The version in the subject that was asked for; -1 if it is unknown. (since 0.1) */
OTTLA_API int32_t ottla_schema_version(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* One of OTTLA_SCHEMA_...; 0 for NULL. (since 0.1) */
OTTLA_API int32_t ottla_schema_type(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* The text. (since 0.1) */
OTTLA_API const char* ottla_schema_text(const ottla_schema* schema) OTTLA_NOEXCEPT;

/* Describes the schema's values, alike for all formats. `message` is the full name of a Protobuf message; NULL means
 * the first. The description is a JSON array of types, and the first is that of the whole value. Each has a "kind":
 * null, boolean, int32, int64, uint32, uint64, float32, float64, string, uuid, enumeration, bytes, decimal, date, time,
 * timestamp, list, map, record, choice or json. Where they apply it has "name", "precision", "scale", "local",
 * "ambiguous" (a choice whose values name their branch), and "children": [{"name": "id", "type": INDEX}]. These are a
 * list's element, a map's key and value, a record's fields, or a choice's branches. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_schema_describe(const ottla_schema* schema, const char* message,
                                                             ottla_buffer** description) OTTLA_NOEXCEPT;

/* Encodes a value in plain JSON as a key or value in Confluent's wire format, with the schema's id in front. A value
 * that does not fit is an INVALID_RECORD, which names the field. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_schema_encode(const ottla_schema* schema, const char* message,
                                                           const char* json, size_t json_size,
                                                           ottla_buffer** encoded) OTTLA_NOEXCEPT;

/* Frees the schema. (since 0.1) */
OTTLA_API void ottla_schema_destroy(ottla_schema* schema) OTTLA_NOEXCEPT;

/* Decodes keys or values, each by the schema that it names: with an id in front, or with a GUID in a header. */
typedef struct ottla_decoder ottla_decoder;

/* Decoded keys or values, as columns. */
typedef struct ottla_decoded ottla_decoded;

/* Creates a decoder. `subject` chooses the context of ids, and may be NULL. With a `reader` schema all values are
 * resolved to it, or to its Protobuf `message`. With NULL each value is as its own schema has it. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_decoder_open(ottla_registry* registry, const char* subject,
                                                          const ottla_schema* reader, const char* message,
                                                          ottla_decoder** decoder) OTTLA_NOEXCEPT;

/* Decodes one key or value. `header` is the value of the record's header __key_schema_id or __value_schema_id, or NULL.
 * `decoded` has one row. Bytes that cannot be decoded, or that name an unknown schema, are an INVALID_RECORD.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_decoder_decode(ottla_decoder* decoder, const void* data, size_t size,
                                                            const void* header, size_t header_size, int64_t wait_ms,
                                                            ottla_decoded** decoded) OTTLA_NOEXCEPT;

/* Decodes the values of a batch, or with `keys` its keys. `decoded` has a row for each record. A bad record does not
 * fail the call: its row has an error. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_decoder_decode_batch(ottla_decoder* decoder, const ottla_batch* batch,
                                                                  bool keys, int64_t wait_ms,
                                                                  ottla_decoded** decoded) OTTLA_NOEXCEPT;

/* Like ottla_reader_export, but a column with a decoder has the type of that decoder's reader schema. Either decoder may
 * be NULL, and may be destroyed after this call. A record that cannot be decoded ends the stream with an error that
 * names its offset; with `bad_as_null` its cell is null instead. Each table waits up to `wait_ms` for the registry.
 * (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_reader_export_typed(ottla_reader* reader, bool text_keys, bool text_values,
                                                                 const ottla_decoder* keys, const ottla_decoder* values,
                                                                 bool bad_as_null, int64_t wait_ms,
                                                                 struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Decodes the records of one topic. `decoded` has only that topic, and its export has more columns: decoded_key and
 * decoded_value, with the types of the decoders' reader schemas, and problem. Either decoder may be NULL, and then its
 * column is missing. A cell that cannot be decoded is null, and problem has the reason as text. An error of the
 * registry fails the call. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_batches_decode(const ottla_batches* batches, const char* topic,
                                                            const ottla_decoder* keys, const ottla_decoder* values,
                                                            int64_t wait_ms, ottla_batches** decoded) OTTLA_NOEXCEPT;

/* Frees the decoder. (since 0.1) */
OTTLA_API void ottla_decoder_destroy(ottla_decoder* decoder) OTTLA_NOEXCEPT;

/* The values in plain JSON, in the form of ottla_batch_keys. A row is null if the key or value was null, or is bad.
 * (since 0.1) */
OTTLA_API void ottla_decoded_json(const ottla_decoded* decoded, const int64_t** bounds, const uint8_t** bytes,
                                  const uint8_t** is_set) OTTLA_NOEXCEPT;

/* Why a row is bad; NULL if it is not. (since 0.1) */
OTTLA_API const char* ottla_decoded_error(const ottla_decoded* decoded, size_t index) OTTLA_NOEXCEPT;

/* For each row, the number of its type among those of this result, from 0 on; -1 if the row is null. (since 0.1) */
OTTLA_API const int32_t* ottla_decoded_types(const ottla_decoded* decoded) OTTLA_NOEXCEPT;

/* The type with a number, as ottla_schema_describe gives it; NULL if there is none. (since 0.1) */
OTTLA_API const char* ottla_decoded_description(const ottla_decoded* decoded, int32_t type) OTTLA_NOEXCEPT;

/* Frees the result. (since 0.1) */
OTTLA_API void ottla_decoded_destroy(ottla_decoded* decoded) OTTLA_NOEXCEPT;

/* ---- A simulation ------------------------------------------------------------------------------------------------ */

/* A cluster whose time, network and disks are simulated: the same brokers, but the caller decides when time passes and
 * what breaks. It is a function of its options, its seed and its commands, to the last byte.
 *
 *   ottla_simulation_execute(simulation, "topic orders replication_factor=3", &result);
 *   ottla_simulation_execute(simulation, "writer orders acks=all every_ms=1", &result);   "writer-1"
 *   ottla_simulation_execute(simulation, "run 60", &result);
 *   ottla_simulation_execute(simulation, "kill 1", &result);
 *   ottla_simulation_execute(simulation, "explain orders", &result);   "The high watermark is at ..."
 *   ottla_simulation_export(simulation, "history orders", &stream);
 *
 * docs/internals/simulation-commands.md lists all commands. The error for an invalid one names the valid forms. */
typedef struct ottla_simulation ottla_simulation;

/* Starts a simulation, whose clock is at 0. Of the options, which may be NULL, it uses the settings and the number of
 * nodes. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_open(const ottla_options* options, uint64_t seed,
                                                             ottla_simulation** simulation) OTTLA_NOEXCEPT;

/* Executes a command or a query. `result` is "" if it has none. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_execute(ottla_simulation* simulation, const char* line,
                                                                const char** result) OTTLA_NOEXCEPT;

/* Executes a query whose result is a table. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_export(ottla_simulation* simulation, const char* line,
                                                               struct ArrowArrayStream* stream) OTTLA_NOEXCEPT;

/* Creates another simulation that replays the same steps and stops after `to_us` microseconds. A step at exactly that
 * time is not replayed. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_rewind(ottla_simulation* simulation, int64_t to_us,
                                                               ottla_simulation** earlier) OTTLA_NOEXCEPT;

/* The URL of a page that shows the simulation as it is now, with a slider for its time. The first call opens a port on
 * loopback, which stays open until the simulation is destroyed. The page replays the steps, and does not change this
 * simulation. (since 0.1) */
OTTLA_API OTTLA_NODISCARD ottla_error* ottla_simulation_console_url(ottla_simulation* simulation,
                                                                    const char** url) OTTLA_NOEXCEPT;

/* Frees the simulation. (since 0.1) */
OTTLA_API void ottla_simulation_destroy(ottla_simulation* simulation) OTTLA_NOEXCEPT;

#ifdef __cplusplus
}
#endif

#endif /* OTTLA_OTTLA_H */
