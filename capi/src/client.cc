#include "capi/src/client.h"

#include <utility>

#include "capi/src/options.h"
#include "cluster/clients/records/json_call.h"

using ottla::ClientSettings;
using ottla::Duration;
using ottla::SharedClient;

ottla_error* ottla_client_open(const ottla_options* options, ottla_client** client) noexcept {
  if (ottla_error* error = clear_output(client, __func__, "the client")) return error;
  if (ottla_error* error = check(options, __func__)) return error;
  ClientSettings settings;
  for (const auto& [name, value] : options->values.settings) {
    if (const auto set = settings.set(name, value); !set.ok()) return fail(set.error());
  }
  if (const auto fits = settings.check(); !fits.ok()) return fail(fits.error());
  auto started = SharedClient::start(settings.client());
  if (!started.ok()) return fail(started.error());
  *client = new ottla_client(std::move(started).value(), settings, options->values.log);
  return nullptr;
}

ottla_error* ottla_client_connect(ottla_client* client, int64_t wait_ms) noexcept {
  if (ottla_error* error = check(client, __func__)) return error;
  return error_or_null(client->shared->connect(ottla::capi::deadline_after(wait_ms)));
}

ottla_error* ottla_client_notify_connected(ottla_client* client, ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check(client, __func__)) return error;
  return ottla::capi::start_operation(queue, tag, __func__,
                                      [&](auto waiter) { client->shared->notify_connected(std::move(waiter)); });
}

ottla_error* ottla_client_request(ottla_client* client, const char* api, const char* body, const char* to,
                                  int64_t timeout_ms, ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check(client, __func__)) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  if (api == nullptr) return null_argument_error(__func__, "the request's name");
  if (body == nullptr) return null_argument_error(__func__, "the request's body");
  const Duration timeout = ottla::capi::deadline_after(timeout_ms) - ottla::monotonic_now();
  return error_or_null(
      ottla::call_json(*client->shared, api, body, to == nullptr ? "" : to, timeout, queue->events, tag));
}

ottla_error* ottla_client_admin(ottla_client* client, const char* operation, const char* arguments, int64_t timeout_ms,
                                ottla_queue* queue, uint64_t tag) noexcept {
  if (ottla_error* error = check(client, __func__)) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  if (operation == nullptr) return null_argument_error(__func__, "the operation's name");
  return error_or_null(ottla::call_admin(*client->shared, operation, arguments == nullptr ? "{}" : arguments,
                                         ottla::capi::wait_duration(timeout_ms), queue->events, tag));
}

void ottla_client_destroy(ottla_client* client) noexcept { ottla::capi::destroy(client, __func__); }
