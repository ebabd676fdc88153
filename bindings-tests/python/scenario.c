/* Runs the steps of scenario.txt through the C library, and prints each with its result.
 *
 *   scenario SERVERS NAME STEP...     without arguments it runs a simulation
 */
#include <ottla/ottla.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS 30000

static const char* name;
static ottla_client* client;
static ottla_queue* queue;
static ottla_events* event; /* the latest one */
static ottla_producer* plain;
static ottla_producer* transactional;
static bool is_in_transaction;

static void fail(const char* why) {
  (void)fprintf(stderr, "%s\n", why);
  exit(EXIT_FAILURE);
}

static void check(ottla_error* error) {
  if (error != NULL) fail(ottla_error_message(error));
}

/* Waits for the event of a call. If either reports an error, its name is the result. */
static bool succeeds(ottla_error* error) {
  int32_t code = ottla_error_code(error);
  if (error == NULL) {
    ottla_events_destroy(event);
    check(ottla_queue_poll(queue, WAIT_MS, &event));
    if (ottla_events_count(event) != 1) fail("a call must have one event");
    code = ottla_events_codes(event)[0];
  }
  ottla_error_destroy(error);
  if (code != OTTLA_ERROR_NONE) printf(" %s", ottla_code_name(code));
  return code == OTTLA_ERROR_NONE;
}

static void create(int partitions) {
  char body[400];
  (void)snprintf(body, sizeof body, "{\"topics\":[{\"name\":\"%s\",\"numPartitions\":%d,\"replicationFactor\":-1}]}",
                 name, partitions);
  if (!succeeds(ottla_client_request(client, "CreateTopics", body, "", WAIT_MS, queue, 0))) return;
  const char* code = strstr(ottla_events_text(event, 0), "\"errorCode\":");
  printf(" %s", ottla_code_name(atoi(strchr(code, ':') + 1)));
}

static void send_record(int partition, const char* key, const char* value) {
  if (*key == '-') key = NULL;
  if (*value == '-') value = NULL;
  ottla_producer* producer = is_in_transaction ? transactional : plain;
  if (succeeds(ottla_producer_send(producer, name, partition, -1, key, key ? strlen(key) : 0, value,
                                   value ? strlen(value) : 0, WAIT_MS, 0))) {
    printf(" %d@%lld", ottla_events_partitions(event)[0], (long long)ottla_events_offsets(event)[0]);
  }
}

static void show(const ottla_batch* batch, size_t i) {
  printf(" %lld", (long long)ottla_batch_offsets(batch)[i]);
  for (const char* mark = ":="; *mark != 0; ++mark) {
    const int64_t* bounds = NULL;
    const uint8_t* bytes = NULL;
    const uint8_t* is_set = NULL;
    (*mark == ':' ? ottla_batch_keys : ottla_batch_values)(batch, &bounds, &bytes, &is_set);
    if (is_set[i]) {
      printf("%c%.*s", *mark, (int)(bounds[i + 1] - bounds[i]), (const char*)bytes + bounds[i]);
    } else {
      printf("%c-", *mark);
    }
  }
}

static void read_range(int start, int end) {
  ottla_reader* reader = NULL;
  check(ottla_reader_open(client, false, &reader));
  check(ottla_reader_add(reader, name, 0, start, end));
  for (bool at_end = false; !at_end;) {
    ottla_batch* batch = NULL;
    check(ottla_reader_poll(reader, -1, &batch, &at_end));
    for (size_t i = 0; i < ottla_batch_count(batch); ++i) show(batch, i);
    ottla_batch_destroy(batch);
  }
  ottla_reader_destroy(reader);
}

static void consume(int count) {
  ottla_consumer* consumer = NULL;
  check(ottla_consumer_open(client, name, 1, &name, false, &consumer));
  for (bool at_end = false; !at_end && count > 0;) {
    ottla_batch* batch = NULL;
    check(ottla_consumer_poll(consumer, 500, -1, &batch, &at_end));
    for (size_t i = 0; i < ottla_batch_count(batch) && count > 0; ++i, --count) {
      show(batch, i);
      check(ottla_consumer_ack(consumer, name, ottla_batch_partition(batch), ottla_batch_offsets(batch)[i]));
    }
    ottla_batch_destroy(batch);
  }
  check(ottla_consumer_close(consumer));
  ottla_consumer_destroy(consumer);
}

static void run_step(const char* step) {
  int number = 0;
  int end = 0;
  char key[100];
  char value[100];
  if (sscanf(step, "create %d", &number) == 1) {
    create(number);
  } else if (sscanf(step, "send %d %99s %99s", &number, key, value) == 3) {
    send_record(number, key, value);
  } else if (sscanf(step, "read %d %d", &number, &end) == 2) {
    read_range(number, end);
  } else if (sscanf(step, "consume %d", &number) == 1) {
    consume(number);
  } else if (strcmp(step, "producer") == 0) {
    ottla_producer_destroy(transactional);
    succeeds(ottla_producer_open_transactional(client, queue, name, 0, &transactional));
  } else if (strcmp(step, "begin") == 0) {
    check(ottla_producer_begin_transaction(transactional));
    is_in_transaction = true;
  } else if (strcmp(step, "commit") == 0) {
    is_in_transaction = !succeeds(ottla_producer_commit_transaction_async(transactional, 0));
  } else if (strcmp(step, "abort") == 0) {
    is_in_transaction = !succeeds(ottla_producer_abort_transaction_async(transactional, 0));
  } else {
    fail("there is no such step");
  }
}

static void run_scenario(ottla_options* options, char** steps) {
  check(ottla_client_open(options, &client));
  check(ottla_queue_open(10, &queue));
  check(ottla_producer_open(client, queue, &plain));
  for (; *steps != NULL; ++steps) {
    printf("%s ->", *steps);
    run_step(*steps);
    printf("\n");
  }
  ottla_events_destroy(event);
  ottla_producer_destroy(transactional);
  ottla_producer_destroy(plain);
  ottla_queue_destroy(queue);
  ottla_client_destroy(client);
}

static void simulate(ottla_options* options) {
  const char* const lines[] = {"topic orders replication_factor=3", "producer orders acks=all every_ms=1", "run 60",
                               "kill 1", "run 200"};
  ottla_simulation* simulation = NULL;
  ottla_simulation* then = NULL;
  const char* output = NULL;
  check(ottla_options_set_node_count(options, 3));
  check(ottla_simulation_open(options, 7, &simulation));
  for (size_t i = 0; i < sizeof lines / sizeof lines[0]; ++i)
    check(ottla_simulation_execute(simulation, lines[i], &output));
  check(ottla_simulation_rewind(simulation, 100000, &then));
  check(ottla_simulation_execute(then, "explain orders", &output));
  printf("%s\n", output);
  struct ArrowArrayStream stream;
  struct ArrowArray table;
  check(ottla_simulation_export(then, "history orders", &stream));
  if (stream.get_next(&stream, &table) != 0) fail("the history has no table");
  printf("%lld rows\n", (long long)table.length);
  table.release(&table);
  stream.release(&stream);
  ottla_simulation_destroy(then);
  ottla_simulation_destroy(simulation);
}

int main(int count, char** arguments) {
  ottla_options* options = ottla_options_create();
  if (count < 3) {
    simulate(options);
  } else {
    check(ottla_options_set(options, "bootstrap.servers", arguments[1]));
    name = arguments[2];
    run_scenario(options, arguments + 3);
  }
  ottla_options_destroy(options);
  return EXIT_SUCCESS;
}
