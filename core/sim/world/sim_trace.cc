#include "core/sim/world/sim_trace.h"

#include <algorithm>

#include "core/foundation/base/json_writer.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/registry.h"

namespace ottla::sim {
namespace {

constexpr size_t kLongest = 200;  // longer messages are truncated
constexpr size_t kTimeWidth = 12;
constexpr size_t kNameWidth = 26;

std::string json_of(const wire::Message& message, const void* structure, wire::Version version) {
  std::string text;
  JsonWriter json(text);
  wire::write_json(message, structure, version, json);
  return text;
}

}  // namespace

// A client knows its bootstrap servers by negative numbers.
std::string SimTrace::name(BrokerId node) {
  return node > kNoBroker ? "node " + std::to_string(node.value()) : std::string("some node");
}

bool is_message(const TraceLine& line) {
  return line.who.find(" > ") != std::string_view::npos || line.who.find(" < ") != std::string_view::npos;
}

std::string text_of(const TraceLine& line) {
  const Duration time = line.at - Instant();
  const std::string us = std::to_string(time.us() % 1'000'000);
  std::string text = std::to_string(time.s()) + "." + std::string(6 - us.size(), '0') + us + " ";
  text.insert(0, kTimeWidth - std::min(kTimeWidth, text.size()), ' ');
  text.append(line.who).append(kNameWidth - std::min(kNameWidth, line.who.size()), ' ');
  return text.append(" ").append(line.what);
}

void SimTrace::record(std::string_view who, std::string_view what) const {
  if (on()) print_({clock_.now(), who, what.substr(0, kLongest)});
}

void SimTrace::record_request(const std::string& client, BrokerId node, const wire::Message& message,
                              const void* request, wire::Version version) const {
  record(client + " > " + name(node), wire::find_api(message.key)->name + (" " + json_of(message, request, version)));
}

void SimTrace::record_response(const std::string& client, BrokerId node, const ClientResponse& response) const {
  const wire::ApiInfo* api = wire::find_api(response.api_key);
  std::string what = api->name + std::string(" ");
  wire::Arena arena;
  const wire::Message& message = api->response();
  void* structure = arena.allocate(message.schema->size);
  message.schema->set_defaults(structure);
  if (response.error != ErrorCode::none) {
    what += error_name(response.error);
  } else if (wire::decode(message, response.body, response.version, arena, structure).ok()) {
    what += json_of(message, structure, response.version);
  }
  record(client + " < " + name(node), what);
}

}  // namespace ottla::sim
