/* The whole client: sends orders to a topic, reads them back, and consumes them as a member of a consumer group.
 *
 *   cc orders.c $(pkg-config --cflags --libs ottla) -o orders
 *   ./orders 127.0.0.1:9092        without an address it runs a cluster of its own
 */
#include <ottla/ottla.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS 30000

static const char* const orders[] = {"tea", "milk", "sugar"};
enum { order_count = sizeof orders / sizeof orders[0] };

/* Prints the error of a failed call and ends the program. */
static void check(ottla_error* error) {
  if (error == NULL) return;
  (void)fprintf(stderr, "%s: %s\n", ottla_error_name(error), ottla_error_message(error));
  ottla_error_destroy(error);
  exit(EXIT_FAILURE);
}

/* Sends all orders, and waits until they are stored. `first` becomes the offset of the first one. */
static void send_orders(ottla_client* client, int64_t* first) {
  ottla_queue* queue = NULL;
  ottla_producer* producer = NULL;
  check(ottla_queue_open(1000, &queue));
  check(ottla_producer_open(client, queue, &producer));
  for (uint64_t i = 0; i < order_count; ++i) {
    check(ottla_producer_send(producer, "orders", 0, -1, "eu", 2, orders[i], strlen(orders[i]), WAIT_MS, i));
  }
  check(ottla_producer_flush(producer, WAIT_MS));

  /* Each record has exactly one event. They come in any order, and several at a time. */
  for (size_t reported = 0; reported < order_count;) {
    ottla_events* events = NULL;
    check(ottla_queue_poll(queue, -1, &events));
    for (size_t i = 0; i < ottla_events_count(events); ++i, ++reported) {
      const uint64_t tag = ottla_events_tags(events)[i];
      const int32_t code = ottla_events_codes(events)[i];
      if (code != OTTLA_ERROR_NONE) {
        /* Sending a record again that may be stored could store it twice. */
        const char* outcome = ottla_events_may_be_stored(events, i) ? "may be stored" : "is not stored";
        (void)fprintf(stderr, "%s %s: %s: %s\n", orders[tag], outcome, ottla_code_name(code),
                      ottla_events_text(events, i));
        exit(EXIT_FAILURE);
      }
      printf("%s is stored at offset %lld\n", orders[tag], (long long)ottla_events_offsets(events)[i]);
      if (tag == 0) *first = ottla_events_offsets(events)[i];
    }
    ottla_events_destroy(events);
  }
  ottla_producer_destroy(producer);
  ottla_queue_destroy(queue);
}

/* The values of a batch are contiguous, and `bounds` says where each begins. */
static void print_values(const char* what, const ottla_batch* batch) {
  const int64_t* bounds = NULL;
  const uint8_t* bytes = NULL;
  const uint8_t* is_set = NULL;
  ottla_batch_values(batch, &bounds, &bytes, &is_set);
  for (size_t i = 0; i < ottla_batch_count(batch); ++i) {
    const int size = (int)(bounds[i + 1] - bounds[i]);
    printf("%s %.*s\n", what, size, is_set[i] ? (const char*)bytes + bounds[i] : "");
  }
}

static void read_orders(ottla_client* client, int64_t first) {
  ottla_reader* reader = NULL;
  check(ottla_reader_open(client, false, &reader));
  check(ottla_reader_add(reader, "orders", 0, first, first + order_count));
  for (bool at_end = false; !at_end;) {
    ottla_batch* batch = NULL;
    check(ottla_reader_poll(reader, -1, &batch, &at_end));
    print_values("read", batch);
    ottla_batch_destroy(batch);
  }
  ottla_reader_destroy(reader);
}

/* Ends when the group has read everything that is there now. With `follow` it would keep waiting. */
static void consume_orders(ottla_client* client) {
  const char* const topics[] = {"orders"};
  ottla_consumer* consumer = NULL;
  check(ottla_consumer_open(client, "billing", 1, topics, false, &consumer));
  for (bool at_end = false; !at_end;) {
    ottla_batch* batch = NULL;
    check(ottla_consumer_poll(consumer, 500, -1, &batch, &at_end));
    if (batch != NULL) print_values("billed", batch);
    ottla_batch_destroy(batch);
    /* Only acknowledged records are committed. After a crash the group gets the rest again. */
    check(ottla_consumer_advance(consumer));
    check(ottla_consumer_ack_processed(consumer));
  }
  check(ottla_consumer_close(consumer));
  ottla_consumer_destroy(consumer);
}

int main(int count, char** arguments) {
  ottla_cluster* cluster = NULL;
  const char* servers = NULL;
  if (count > 1) {
    servers = arguments[1];
  } else {
    check(ottla_cluster_open(NULL, &cluster));
    check(ottla_cluster_bootstrap_servers(cluster, &servers));
  }

  ottla_options* options = ottla_options_create();
  check(ottla_options_set(options, "bootstrap.servers", servers));
  ottla_client* client = NULL;
  check(ottla_client_open(options, &client));
  ottla_options_destroy(options);
  check(ottla_client_connect(client, WAIT_MS));

  int64_t first = 0;
  send_orders(client, &first);
  read_orders(client, first);
  consume_orders(client);

  ottla_client_destroy(client);
  ottla_cluster_destroy(cluster);
  return EXIT_SUCCESS;
}
