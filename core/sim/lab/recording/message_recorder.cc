#include "core/sim/lab/recording/message_recorder.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/endian.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/sim/lab/recording/client_messages.h"
#include "core/sim/lab/recording/group_recorder.h"

namespace ottla::sim {

MessageRecorder::MessageRecorder(LabWorld& world, Recording& recording)
    : world_(world), recording_(recording), node_messages_(world, recording) {
  SimLinks& links = world.world().links();
  links.on_departure = [this](uint64_t number, BrokerId from, BrokerId to, const PeerMessage& message, Instant due) {
    if (!world_.has_begun()) return;
    recording_.advance_to(world_.now());
    const NodeMessage in_flight{depart(node_messages_.summarize(from, to, message), from, to), from, to,
                                world_.now() + (due - world_.world().clock().now())};
    check_held(between_nodes_.emplace(number, in_flight).first->second);
  };
  links.on_end = [this](uint64_t number, bool has_arrived) {
    const auto in_flight = between_nodes_.extract(number);
    if (!in_flight.empty()) end(*in_flight.mapped().message, has_arrived);
  };
  world.world().on_connection = std::bind_front(&MessageRecorder::listen, this);
}

MessageRecorder::~MessageRecorder() {
  world_.world().links().on_departure = nullptr;
  world_.world().links().on_end = nullptr;
  world_.world().on_connection = nullptr;
}

MessageRecorder::MessagePtr MessageRecorder::depart(MessageSummary summary, JsonText from, JsonText to) {
  auto message = std::make_shared<Message>(Message{std::move(summary), std::move(from), std::move(to)});
  recording_.add_work(2);
  if (!world_.has_begun()) return message;
  message->left = world_.now();
  if (!message->summary.is_pulse && !is_repeat(*message)) show(message);
  return message;
}

// A client or a node may retry for minutes. After the second attempt, that is a pulse until something happens.
bool MessageRecorder::is_repeat(const Message& message) {
  const MessageSummary& summary = message.summary;
  if (summary.kind == "Replicate") return false;
  Repeats& repeats = repeats_[{{message.from, message.to, summary.kind}, summary.is_response}];
  JsonText content = summary.json();
  if (repeats.content != content || repeats.event_count != recording_.event_count())
    repeats = {.content = std::move(content), .event_count = recording_.event_count()};
  return ++repeats.count > 2;
}

void MessageRecorder::show(const MessagePtr& message) {
  constexpr size_t kEndsAndTimesSize = 80;
  if (!message->left || std::exchange(message->is_shown, true)) return;
  shown_.push_back(message);
  recording_.add_size(message->summary.json().size() + message->from.text().size() + message->to.text().size() +
                      kEndsAndTimesSize);
  if (message->summary.kind == "Replicate") recording_.add_note(KafkaDifference::pushed_records);
  if (message->summary.kind == "AppendEntries") recording_.add_note(KafkaDifference::pushed_metadata);
}

void MessageRecorder::end(Message& message, bool has_arrived) {
  constexpr size_t kPulseSize = 100;
  if (!message.left) return;
  const Duration now = world_.now();
  (has_arrived ? message.arrived : message.lost) = now;
  if (message.held >= now) message.held.reset();
  if (!has_arrived || message.is_shown || message.summary.is_response) return;
  const Route route{message.from, message.to, message.summary.kind};
  const auto [open, is_new] = open_pulses_.emplace(route, pulses_.size());
  if (is_new) {
    pulses_.push_back({.route = route, .layer = message.summary.layer, .start = now, .end = now});
    recording_.add_size(kPulseSize + message.from.text().size());
  }
  pulses_[open->second].end = now;
  ++pulses_[open->second].count;
}

void MessageRecorder::check_held(const NodeMessage& in_flight) {
  std::optional<Duration>& held = in_flight.message->held;
  if (!world_.is_cut(in_flight.from, in_flight.to) && world_.machine(in_flight.to).has_power()) {
    if (held >= world_.now()) held.reset();
  } else if (!held) {
    held = std::max(in_flight.due, world_.now());
  }
}

void MessageRecorder::on_step() {
  for (const auto& [number, in_flight] : between_nodes_) check_held(in_flight);
  recording_.add_work(between_nodes_.size() / 16);
  open_pulses_.clear();
  repeats_.clear();
}

// --- The connections of clients

void MessageRecorder::listen(const SimClient& client, BrokerId node, const SimConnectionPtr& socket) {
  if (client.name() == "admin") return;  // it only carries out steps
  const auto connection = std::make_shared<Connection>(Connection{owner_of_client(client.name()), node, socket});
  connections_.push_back(connection);
  // The bytes are read after the event, when the producer's new records have their numbers.
  const auto append = [connection](ByteStream& stream) {
    return [connection, &stream](BytesView bytes) {
      stream.unread += bytes.text();
      stream.written_size += bytes.size();
    };
  };
  socket->to_broker.on_write = append(connection->requests);
  socket->to_client.on_write = append(connection->responses);
}

void MessageRecorder::sample() {
  recording_.add_work(connections_.size() / 32);
  connections_.remove_if([this](const std::shared_ptr<Connection>& connection) {
    const SimConnectionPtr socket = connection->socket.lock();
    const bool is_open = socket != nullptr && !socket->lost;
    follow(*connection, connection->requests, is_open ? &socket->to_broker : nullptr);
    follow(*connection, connection->responses, is_open ? &socket->to_client : nullptr);
    return !is_open;
  });
}

// `pipe` is null if the connection is gone.
void MessageRecorder::follow(Connection& connection, ByteStream& stream, const SimPipe* pipe) {
  BytesView unread = BytesView::of(stream.unread);
  while (unread.size() >= wire::kFramePrefixSize) {
    const size_t size = wire::kFramePrefixSize + load_be<uint32_t>(unread.data());
    if (unread.size() < size) break;
    const BytesView frame = unread.first(size).from(wire::kFramePrefixSize);
    unread = unread.from(size);
    recording_.add_work(size / 32);
    MessagePtr message =
        &stream == &connection.requests ? read_request(connection, frame) : read_response(connection, frame);
    if (message == nullptr) continue;
    if (on_client_message) on_client_message(connection.client, connection.node, message->summary);
    stream.in_flight.emplace_back(stream.written_size - unread.size(), std::move(message));
  }
  stream.unread.erase(0, stream.unread.size() - unread.size());

  for (; !stream.in_flight.empty(); stream.in_flight.pop_front()) {
    const auto& [end_position, message] = stream.in_flight.front();
    if (pipe != nullptr && stream.written_size - pipe->in_flight_size() < end_position) break;
    end(*message, pipe != nullptr && pipe->on_arrival != nullptr);
  }
}

MessageRecorder::MessagePtr MessageRecorder::read_request(Connection& connection, BytesView frame) {
  wire::RequestHeader header;
  const auto body = wire::decode_request_header(frame, header);
  if (!body.ok()) return nullptr;
  if (header.api_key == wire::MetadataRequest::kApi.key && is_dead(connection.client)) return nullptr;
  header.client_id = wire::null;  // it points into the frame
  MessagePtr request = depart(summarize_request(world_, recording_, header, *body), connection.client, connection.node);
  connection.unanswered[header.correlation_id] = {header, request};
  return request;
}

MessageRecorder::MessagePtr MessageRecorder::read_response(Connection& connection, BytesView frame) {
  if (frame.size() < sizeof(int32_t)) return nullptr;
  auto correlation_id = load_be<int32_t>(frame.data());
  const auto found = connection.unanswered.extract(correlation_id);
  if (found.empty()) return nullptr;
  const auto& [header, request] = found.mapped();
  const auto body = wire::decode_response_header(header.api_key, header.api_version, frame, correlation_id);
  if (!body.ok()) return nullptr;
  MessagePtr response = depart(summarize_response(world_, recording_, header, request->summary, *body), connection.node,
                               connection.client);
  // Whether a fetch or a heartbeat was worth showing turns out only now.
  if (response->is_shown) show(request);
  if (request->is_shown) show(response);
  return response;
}

void MessageRecorder::finish(JsonFields& result) {
  std::ranges::stable_sort(shown_, {}, [](const MessagePtr& message) { return *message->left; });
  std::vector<JsonText> messages;
  for (const MessagePtr& message : shown_) {
    if (message->held > world_.now()) message->held.reset();
    JsonFields json = message->summary.json();
    json.add("from", message->from).add("to", message->to).add("left", message->left).add("held", message->held);
    messages.push_back(json.add("arrived", message->arrived).add("lost", message->lost));
  }
  std::vector<JsonText> pulses;
  for (const Pulse& pulse : pulses_) {
    const auto& [from, to, kind] = pulse.route;
    JsonFields json;
    json.add("kind", kind).add("layer", name_of(pulse.layer)).add("from", from).add("to", to);
    pulses.push_back(json.add("start", pulse.start).add("end", pulse.end).add("count", pulse.count));
  }
  result.add_list("messages", messages).add_list("pulses", pulses);
}

}  // namespace ottla::sim
