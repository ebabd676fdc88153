// ottla wire: turns Kafka's messages into JSON and back, for people who read packet captures.
//
//   ottla wire decode --api Metadata --version 12 --request 0200...      a body
//   ottla wire decode --request --header < capture.hex                   whole frames, whose headers name the API
//   ottla wire decode --record OffsetCommitValue 0003...                 a record, which begins with its version
//   ottla wire encode ... reads what decode prints, and prints hex.
//   ottla wire list                                                      the APIs and records
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/clients/records/message_json.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/header.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/registry.h"

namespace ottla::cli {
namespace {

using wire::ApiInfo;
using wire::Arena;
using wire::Message;
using wire::Version;

struct WireOptions {
  std::string api;
  std::string record;
  std::optional<int> version;
  bool request = false;
  bool response = false;
  bool header = false;
  bool binary = false;
  bool compact = false;
  std::vector<std::string> input;
};

// --- input and output ---------------------------------------------------------------------------------------------

std::string read_standard_input() {
  std::string text;
  char part[65536];
  for (size_t size = 0; (size = std::fread(part, 1, sizeof part, stdin)) > 0;) text.append(part, size);
  if (std::ferror(stdin) != 0) throw CommandError("cannot read standard input");
  return text;
}

std::string input_text(const WireOptions& options) {
  if (options.input.empty()) return read_standard_input();
  std::string text;
  for (const std::string& part : options.input) (text += part) += ' ';
  return text;
}

Bytes input_bytes(const WireOptions& options) {
  if (options.binary && options.input.empty()) return Bytes::copy_of(BytesView::of(read_standard_input()));
  const auto bytes = hex_decode(input_text(options));
  if (!bytes)
    throw CommandError(
        "the input is not hexadecimal: it must be pairs of 0-9 and a-f, with or without white space between them");
  return *bytes;
}

void print_bytes(const WireOptions& options, BytesView bytes) {
  if (options.binary) {
    keep_piped_output_exact();
    std::fwrite(bytes.data(), 1, bytes.size(), stdout);
  } else {
    std::puts(hex_encode(bytes).c_str());
  }
}

// --- options ------------------------------------------------------------------------------------------------------

std::string versions_text(wire::Versions versions) {
  return std::to_string(versions.first) + " to " + std::to_string(versions.last);
}

const ApiInfo& find_api(const std::string& wanted) {
  const auto key = parse_integer<int16_t>(wanted);
  const ApiInfo* row = key ? wire::find_api(*key) : wire::find_api(std::string_view(wanted));
  if (row == nullptr) throw CommandError("there is no API " + wanted + "; `ottla wire list` lists them all");
  return *row;
}

const Message& record_named(const std::string& name) {
  const Message* message = wire::find_record(name);
  if (message == nullptr) throw CommandError("there is no record " + name + "; `ottla wire list` lists them all");
  return *message;
}

Version checked_version(const char* name, wire::Versions versions, int version) {
  if (version < versions.first || version > versions.last) {
    throw CommandError(std::string(name) + " has versions " + versions_text(versions) + ", not " +
                       std::to_string(version));
  }
  return static_cast<Version>(version);
}

void check_options(const WireOptions& options) {
  if (!options.record.empty()) {
    if (!options.api.empty() || options.request || options.response || options.header) {
      throw CommandError("--record cannot be combined with --api, --request, --response or --header");
    }
    return;
  }
  if (options.request == options.response)
    throw CommandError("one of --request and --response is needed, or --record NAME");
  const bool frame_names_api = options.header && options.request;
  if (!frame_names_api && options.api.empty())
    throw CommandError("--api NAME or KEY is missing; only request frames name their API (--request --header)");
  if (!frame_names_api && !options.version) throw CommandError("--version is missing");
}

const Message& message_of(const ApiInfo& row, const WireOptions& options) {
  return options.request ? row.request() : row.response();
}

// The struct of any message: zeroed memory, which the message's table describes.
void* make_struct(const Message& message, Arena& arena) {
  void* structure = arena.allocate(message.schema->size);
  message.schema->set_defaults(structure);
  return structure;
}

// --- decode -------------------------------------------------------------------------------------------------------

[[noreturn]] void refuse(const char* name, Version version, wire::Error error, size_t skipped = 0) {
  error.position += static_cast<uint32_t>(skipped);
  throw CommandError(std::string(name) + " version " + std::to_string(version) + ", " + error.text());
}

// `body` is the end of `whole`, the input. Positions in errors count from the start of the input.
void decode_message(const Message& message, Version version, BytesView whole, BytesView body, Arena& arena,
                    JsonWriter& json) {
  void* structure = make_struct(message, arena);
  const auto decoded = wire::decode(message, body, version, arena, structure);
  if (!decoded.ok()) refuse(message.name(), version, decoded.error(), whole.size() - body.size());
  wire::write_json(message, structure, version, json);
}

void write_request_header(const wire::RequestHeader& header, JsonWriter& json) {
  json.begin_object();
  json.key("requestApiKey"), json.number(header.api_key);
  json.key("requestApiVersion"), json.number(header.api_version);
  json.key("correlationId"), json.number(header.correlation_id);
  json.key("clientId"), header.client_id ? json.string(header.client_id->view()) : json.null();
  json.end_object();
}

void decode_request_frame(BytesView frame, Arena& arena, JsonWriter& json) {
  wire::RequestHeader header;
  const auto body = wire::decode_request_header(frame, header);
  if (!body.ok()) throw CommandError("request header, " + body.error().text());
  const ApiInfo* row = wire::find_api(header.api_key);
  if (row == nullptr)
    throw CommandError("the frame has API key " + std::to_string(header.api_key) +
                       ", which is unknown; `ottla wire list` lists them all");
  const Version version = checked_version(row->name, row->versions(), header.api_version);
  json.begin_object();
  json.key("header"), write_request_header(header, json);
  json.key("body"), decode_message(row->request(), version, frame, *body, arena, json);
  json.end_object();
}

void decode_response_frame(const ApiInfo& row, Version version, BytesView frame, Arena& arena, JsonWriter& json) {
  int32_t correlation_id = 0;
  const auto body = wire::decode_response_header(row.key, version, frame, correlation_id);
  if (!body.ok()) throw CommandError("response header, " + body.error().text());
  json.begin_object();
  json.key("header");
  json.begin_object();
  json.key("correlationId"), json.number(correlation_id);
  json.end_object();
  json.key("body"), decode_message(row.response(), version, frame, *body, arena, json);
  json.end_object();
}

void decode_record(const std::string& name, std::optional<int> version, BytesView bytes, Arena& arena,
                   JsonWriter& json) {
  const Message& message = record_named(name);
  wire::RecordEnvelope open{&message, 0, bytes};
  if (message.family == wire::RecordFamily::plain) {
    if (!version) throw CommandError(name + " does not begin with its version, so --version is needed");
    open.version = checked_version(message.name(), message.versions, *version);
  } else {
    const auto opened = wire::parse_record_envelope(message, bytes);
    if (!opened.ok()) throw CommandError(name + ", " + opened.error().text());
    open = *opened;
    if (version && *version != open.version)
      throw CommandError(name + " has version " + std::to_string(open.version) + ", not " + std::to_string(*version));
  }
  json.begin_object();
  json.key("version"), json.number(open.version);
  json.key("data"), decode_message(*open.message, open.version, bytes, open.body, arena, json);
  json.end_object();
}

// Prints each frame of a capture, where they follow one another.
void decode_frames(const WireOptions& options, BytesView rest,
                   const std::function<void(BytesView, Arena&, JsonWriter&)>& decode_one) {
  Arena arena;
  if (rest.empty()) throw CommandError("there are no bytes to decode");
  while (!rest.empty()) {
    const auto size = wire::frame_size(rest, limits::kFrameSizeMax);
    if (!size.ok()) throw CommandError("frame, " + size.error().text());
    const size_t held = rest.size();
    if (!*size || **size > held - wire::kFramePrefixSize) {
      throw CommandError("the last frame is cut off: it has " + std::to_string(held) + " bytes" +
                         (*size ? " of " + std::to_string(**size + wire::kFramePrefixSize) : ""));
    }
    std::string text;
    JsonWriter json(text, options.compact ? JsonWriter::Style::compact : JsonWriter::Style::indented);
    decode_one(rest.slice(wire::kFramePrefixSize, **size), arena, json);
    std::puts(text.c_str());
    arena.reset();
    rest = rest.from(wire::kFramePrefixSize + **size);
  }
}

void run_decode(const WireOptions& options) {
  check_options(options);
  const Bytes bytes = input_bytes(options);
  if (options.header && options.request) return decode_frames(options, bytes, decode_request_frame);
  Arena arena;
  std::string text;
  JsonWriter json(text, options.compact ? JsonWriter::Style::compact : JsonWriter::Style::indented);
  if (!options.record.empty()) {
    decode_record(options.record, options.version, bytes, arena, json);
  } else {
    const ApiInfo& row = find_api(options.api);
    const Version version = checked_version(row.name, row.versions(), *options.version);
    if (options.header) {
      decode_frames(options, bytes, [&](BytesView frame, Arena& of_frame, JsonWriter& out) {
        decode_response_frame(row, version, frame, of_frame, out);
      });
      return;
    }
    decode_message(message_of(row, options), version, bytes, bytes, arena, json);
  }
  std::puts(text.c_str());
}

// --- encode -------------------------------------------------------------------------------------------------------

void* struct_from_json(const nlohmann::json& json, const Message& message, Version version, Arena& arena) {
  void* structure = make_struct(message, arena);
  read_json(json, message, version, arena, structure);
  return structure;
}

// Returns a member that the JSON of a frame must have.
const nlohmann::json& member(const nlohmann::json& object, const char* name) {
  if (!object.is_object() || !object.contains(name))
    throw CommandError(std::string("the JSON must be an object with a member \"") + name + "\"");
  return object.at(name);
}

template <class T>
T integer_member(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = member(object, name);
  // The library stores numbers above int64 as unsigned, and would return them as negative ones.
  const bool huge = value.is_number_unsigned() && value.get<uint64_t>() > static_cast<uint64_t>(INT64_MAX);
  if (!value.is_number_integer() || huge || value.get<int64_t>() < std::numeric_limits<T>::min() ||
      value.get<int64_t>() > std::numeric_limits<T>::max()) {
    throw CommandError(std::string(name) + " must be a whole number from " +
                       std::to_string(std::numeric_limits<T>::min()) + " to " +
                       std::to_string(std::numeric_limits<T>::max()));
  }
  return value.get<T>();
}

void check_encoded(const Message& message, Version version, const Result<void, wire::Error>& encoded) {
  if (!encoded.ok()) refuse(message.name(), version, encoded.error());
}

void encode_request_frame(const WireOptions& options, const nlohmann::json& json, Arena& arena, BytesBuffer& out) {
  const nlohmann::json& head = member(json, "header");
  wire::RequestHeader header;
  header.api_key = options.api.empty() ? integer_member<int16_t>(head, "requestApiKey") : find_api(options.api).key;
  const int version = options.version ? *options.version : integer_member<int16_t>(head, "requestApiVersion");
  header.correlation_id = integer_member<int32_t>(head, "correlationId");
  if (head.contains("clientId") && !head["clientId"].is_null()) {
    if (!head["clientId"].is_string()) throw CommandError("header.clientId must be a string or null");
    header.client_id = arena.copy(head["clientId"].get_ref<const std::string&>());
  }
  const std::string key = std::to_string(header.api_key);
  const ApiInfo& row = find_api(key);
  header.api_version = checked_version(row.name, row.versions(), version);
  const void* structure = struct_from_json(member(json, "body"), row.request(), header.api_version, arena);
  check_encoded(row.request(), header.api_version, wire::encode_request(row.request(), structure, header, out));
}

void encode_record(const WireOptions& options, const nlohmann::json& json, Arena& arena, BytesBuffer& out) {
  const Message& message = record_named(options.record);
  const int wanted = options.version ? *options.version : integer_member<int16_t>(json, "version");
  const Version version = checked_version(message.name(), message.versions, wanted);
  const void* structure = struct_from_json(member(json, "data"), message, version, arena);
  wire::write_record_prefix(message, version, out);
  check_encoded(message, version, wire::encode(message, structure, version, out));
}

void run_encode(const WireOptions& options) {
  check_options(options);
  const nlohmann::json json = parse_json_or_throw(input_text(options));
  Arena arena;
  BytesBuffer out;
  if (!options.record.empty()) {
    encode_record(options, json, arena, out);
  } else if (options.header && options.request) {
    encode_request_frame(options, json, arena, out);
  } else {
    const ApiInfo& row = find_api(options.api);
    const Version version = checked_version(row.name, row.versions(), *options.version);
    const Message& message = message_of(row, options);
    if (options.header) {
      const auto correlation_id = integer_member<int32_t>(member(json, "header"), "correlationId");
      const void* structure = struct_from_json(member(json, "body"), message, version, arena);
      check_encoded(message, version, wire::encode_response(message, structure, version, correlation_id, out));
    } else {
      const void* structure = struct_from_json(json, message, version, arena);
      check_encoded(message, version, wire::encode(message, structure, version, out));
    }
  }
  print_bytes(options, out.view());
}

// --- list ---------------------------------------------------------------------------------------------------------

void run_list() {
  std::printf("%-5s %-36s %s\n", "key", "API", "versions");
  for (const ApiInfo& row : wire::apis())
    std::printf("%-5d %-36s %s\n", row.key, row.name, versions_text(row.versions()).c_str());
  std::printf("\n%-42s %s\n", "record", "versions");
  for (const wire::MessageTable table : wire::internal_records())
    std::printf("%-42s %s\n", table().name(), versions_text(table().versions).c_str());
}

void add_options(CLI::App& command, WireOptions& options, const char* input) {
  command.add_option("--api", options.api, "The API's name or key, such as Metadata or 3.");
  command.add_option("--version", options.version, "The version of the message.");
  command.add_flag("--request", options.request, "The message is a request.");
  command.add_flag("--response", options.response, "The message is a response.");
  command.add_option("--record", options.record,
                     "The message is a record of this type, such as OffsetCommitValue, and begins with its version.");
  command.add_flag("--header", options.header, "Whole frames, with size, header and body.");
  command.add_flag("--binary", options.binary, "Read or write bytes instead of hexadecimal.");
  command.add_option("input", options.input, input);
}

}  // namespace

void add_wire_command(CLI::App& program) {
  auto options = std::make_shared<WireOptions>();
  CLI::App* command = program.add_subcommand("wire", "Turns Kafka's messages into JSON and back.");
  command->require_subcommand(1);
  CLI::App* decode = command->add_subcommand("decode", "Turns bytes into JSON.");
  add_options(*decode, *options, "Hexadecimal. Defaults to standard input.");
  decode->add_flag("--compact", options->compact, "Print each message on one line.");
  decode->callback([options] { run_decode(*options); });
  CLI::App* encode = command->add_subcommand("encode", "Turns JSON into bytes.");
  add_options(*encode, *options, "JSON. Defaults to standard input.");
  encode->callback([options] { run_encode(*options); });
  command->add_subcommand("list", "Lists the APIs and records.")->callback(run_list);
}

}  // namespace ottla::cli
