/* Injects each kind of request fault, and prints what a client sees of it. The client asks for a new topic, without
 * retries. So the program can also show whether the request has taken effect.
 *
 *   cc faults.c $(pkg-config --cflags --libs ottla) -o faults
 *   ./faults
 */
#include <ottla/ottla.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define WAIT_MS 30000

static const struct {
  const char* name;
  const char* arguments;
} faults[] = {
    {"error", "\"error\": \"POLICY_VIOLATION\""},
    {"error-applied", "\"error\": \"POLICY_VIOLATION\", \"applied\": true"},
    {"delay", "\"delayMs\": 200"},
    {"drop-request", "\"drop\": \"request\", \"delayMs\": 200"},
    {"drop-response", "\"drop\": \"response\", \"delayMs\": 200"},
    {"disconnect", "\"disconnect\": true"},
    {"throttle", "\"throttleMs\": 200"},
};

static void check(ottla_error* error) {
  if (error == NULL) return;
  (void)fprintf(stderr, "faults: %s\n", ottla_error_message(error));
  exit(EXIT_FAILURE);
}

static long now_ms(void) {
  struct timespec now;
  (void)timespec_get(&now, TIME_UTC);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* The number after the first occurrence of `key`. A larger program would use a library for JSON. */
static int32_t number_after(const char* key, const char* json) {
  const char* found = strstr(json, key);
  return found == NULL ? -1 : (int32_t)strtol(found + strlen(key), NULL, 10);
}

static void create_topic(ottla_client* client, ottla_queue* queue, const char* topic) {
  char body[200];
  (void)snprintf(body, sizeof body,
                 "{\"topics\": [{\"name\": \"%s\", \"numPartitions\": 1, \"replicationFactor\": 1}]}", topic);
  const long began = now_ms();
  ottla_events* events = NULL;
  check(ottla_client_request(client, "CreateTopics", body, "", WAIT_MS, queue, 0));
  check(ottla_queue_poll(queue, -1, &events));
  printf("after %ld ms ", now_ms() - began);
  if (ottla_events_codes(events)[0] != OTTLA_ERROR_NONE) {
    printf("no response");
  } else {
    const char* response = ottla_events_text(events, 0);
    printf("error %s, throttled for %d ms", ottla_code_name(number_after("\"errorCode\":", response)),
           (int)number_after("\"throttleTimeMs\":", response));
  }
  ottla_events_destroy(events);
}

static bool topic_exists(ottla_client* client, ottla_queue* queue, const char* topic) {
  ottla_events* events = NULL;
  check(ottla_client_admin(client, "list_topics", NULL, WAIT_MS, queue, 0));
  check(ottla_queue_poll(queue, -1, &events));
  const bool exists = strstr(ottla_events_text(events, 0), topic) != NULL;
  ottla_events_destroy(events);
  return exists;
}

int main(void) {
  ottla_cluster* cluster = NULL;
  ottla_client* client = NULL;
  ottla_queue* queue = NULL;
  const char* servers = NULL;
  ottla_options* options = ottla_options_create();
  check(ottla_cluster_open(NULL, &cluster));
  check(ottla_cluster_bootstrap_servers(cluster, &servers));
  check(ottla_options_set(options, "bootstrap.servers", servers));
  check(ottla_client_open(options, &client));
  check(ottla_queue_open(1, &queue));

  for (size_t i = 0; i < sizeof faults / sizeof faults[0]; ++i) {
    char arguments[200];
    (void)snprintf(arguments, sizeof arguments, "{\"api\": \"CreateTopics\", %s}", faults[i].arguments);
    check(ottla_cluster_fault(cluster, "inject", arguments, WAIT_MS, NULL));
    printf("%s: ", faults[i].name);
    create_topic(client, queue, faults[i].name);

    ottla_buffer* healed = NULL;
    check(ottla_cluster_fault(cluster, "heal", NULL, WAIT_MS, &healed));
    printf("; %d hit, %s\n", (int)number_after("\"hits\":", ottla_buffer_data(healed)),
           topic_exists(client, queue, faults[i].name) ? "the topic exists" : "no topic");
    ottla_buffer_destroy(healed);
  }

  ottla_queue_destroy(queue);
  ottla_client_destroy(client);
  ottla_options_destroy(options);
  ottla_cluster_destroy(cluster);
  return EXIT_SUCCESS;
}
