#include "cluster/clients/records/json_call.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "cluster/clients/admin/operations.h"
#include "cluster/clients/records/message_json.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/registry.h"

namespace ottla {
namespace {

ClientError full_queue_error() { return {ErrorCode::queue_full, EventQueue::kFullText}; }

// Takes `first` off the front of the text if it is there.
bool skip(std::string_view& text, std::string_view first) {
  if (!text.starts_with(first)) return false;
  text.remove_prefix(first.size());
  return true;
}

std::optional<ClientTarget> read_target(std::string_view to) {
  if (to.empty()) return ClientTarget();
  if (skip(to, "group ")) return CoordinatorKey::of_group(std::string(to));
  if (skip(to, "transaction ")) return CoordinatorKey::of_transactions(std::string(to));
  const bool is_broker = skip(to, "broker ");
  if (!is_broker && !skip(to, "partition ")) return std::nullopt;
  const size_t end = is_broker ? to.size() : to.find(" of ");
  if (end == to.npos) return std::nullopt;
  const auto number = read_integer(to.substr(0, end));
  if (!number || *number < 0 || *number > INT32_MAX) return std::nullopt;
  if (is_broker) return BrokerId(static_cast<int32_t>(*number));
  return TopicPartition{std::string(to.substr(end + 4)), PartitionIndex(static_cast<int32_t>(*number))};
}

// The response as JSON; nothing if its bytes are malformed.
std::optional<std::string> text_of(const wire::Message& message, const ClientResponse& received) {
  wire::Arena arena;
  void* response = arena.allocate(message.schema->size);
  message.schema->set_defaults(response);
  if (!wire::decode(message, received.body, received.version, arena, response).ok()) return std::nullopt;
  std::string text;
  JsonWriter json(text);
  wire::write_json(message, response, received.version, json);
  return text;
}

}  // namespace

Result<void, ClientError> call_json(SharedClient& client, std::string_view api, const std::string& body,
                                    std::string_view to, Duration timeout, std::shared_ptr<EventQueue> queue,
                                    uint64_t tag) {
  const auto refuse = [](std::string text) {
    return Failure(ClientError{ErrorCode::invalid_argument, std::move(text)});
  };
  const wire::ApiInfo* row = wire::find_api(api);
  if (row == nullptr) return refuse("there is no request " + std::string(api) + "; `ottla wire list` lists them all");
  const auto target = read_target(to);
  if (!target) {
    return refuse("cannot send a request to \"" + std::string(to) +
                  "\"; expects broker N, partition N of TOPIC, group ID, transaction ID, or nothing");
  }
  const auto json = std::make_shared<nlohmann::json>();
  try {
    *json = parse_json_or_throw(body);
    // Reports fields that no version has before anything is sent.
    wire::Arena arena;
    const wire::Message& message = row->request();
    read_json(*json, message, message.versions.last, arena, arena.allocate(message.schema->size));
  } catch (const BadJson& error) {
    return refuse(std::string(api) + ": " + error.what());
  }
  if (!queue->reserve()) return Failure(full_queue_error());

  const auto why = std::make_shared<std::string>();
  const auto build = [json, why, row](wire::Version version, wire::Arena& arena) -> const void* {
    void* request = arena.allocate(row->request().schema->size);
    try {
      read_json(*json, row->request(), version, arena, request);
    } catch (const BadJson& error) {
      *why = std::string("the broker supports ") + row->name + " up to version " + std::to_string(version) + ": " +
             error.what();
      return nullptr;
    }
    return request;
  };
  const SharedClient::Locked locked = client.lock();
  const auto done = [&network = locked->network(), queue = std::move(queue), tag, why, row](
                        ErrorCode error, const ClientResponse& received) {
    if (error != ErrorCode::none) return queue->add(tag, error, explain_denial(network, error, *why));
    auto text = text_of(row->response(), received);
    queue->add(tag, text ? ErrorCode::none : ErrorCode::malformed, text ? std::move(*text) : std::string());
  };
  locked->admin().call(row->request(), timeout, build, done, wire::kVersionLast, *target);
  locked.wake();
  return {};
}

Result<void, ClientError> call_admin(SharedClient& client, std::string_view operation, std::string_view arguments,
                                     Duration timeout, std::shared_ptr<EventQueue> queue, uint64_t tag) {
  if (!queue->reserve()) return Failure(full_queue_error());
  const SharedClient::Locked locked = client.lock();
  locked->update_time(monotonic_now());
  const auto started =
      admin::start_operation(admin::Admin{.scheduler = &locked.scheduler()}.within(timeout), operation, arguments);
  if (!started.ok()) {
    queue->release();
    return Failure(ClientError{ErrorCode::invalid_argument, started.error()});
  }
  started->finally(
      [&network = locked->network(), queue = std::move(queue), tag](Result<std::string, admin::Error> outcome) {
        if (outcome.ok()) return queue->add(tag, ErrorCode::none, std::move(*outcome));
        const admin::Error& error = outcome.error();
        queue->add(tag, error.code, explain_denial(network, error.code, error.with_caveat(error.what())));
      });
  locked.wake();
  return {};
}

}  // namespace ottla
