// Keys and values in Confluent's wire format (core/coordinators/registry/wire_format.h), from and to plain JSON (data_type.h).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/clients/records/record_columns.h"
#include "cluster/clients/records/registry_client.h"
#include "cluster/schema/json_sink.h"
#include "core/coordinators/registry/wire_format.h"
#include "core/foundation/model/limits/schema_clients.h"

namespace ottla {

// Appends the schema's id and the value. A value that does not fit is an invalid_record; `out` is unchanged then.
Result<void, ClientError> serialize(const ClientSchema& schema, std::string_view message, std::string_view json,
                                    BytesBuffer& out, const JsonOptions& options = {});

// A type as JSON, in the form that ottla_schema_describe() explains.
std::string describe_type(const DataType& type);

// The value of a record's last header that names the schema of its key, or of its value.
std::optional<BytesView> schema_header(const RecordColumns& records, size_t index, bool of_key);

// Decodes keys or values, each by the schema that it names. It is for one thread at a time.
//
// The error invalid_record is about the record: it names no schema or an unknown one, or it does not decode. Any other
// error is about the registry, and the same record may decode later.
class Deserializer {
 public:
  struct Options {
    std::string subject{};     // chooses the context of ids
    ClientSchemaPtr reader{};  // all values are resolved to it; if it is null, each is as its writer's schema has it
    // The name of the message to read, if the reader's schema is Protobuf.
    std::string message{};
    size_t json_size_base = limits::kValueJsonSizeBase;  // what to_json() may make of a value, and more for each byte
  };

  Deserializer(std::shared_ptr<RegistryClient> registry, Options options);

  // Passes the value to the sink, as one of the reader's type. After an error the sink may have a part of it.
  Result<void, ClientError> decode(BytesView bytes, std::optional<BytesView> header, ValueSink& sink, Instant deadline);

  // Appends the value as plain JSON, and returns the description of its type (describe_type()), which is valid until
  // the next call. After an error `out` is unchanged. The payload of a JSON Schema passes as it is, if it is JSON.
  Result<const std::shared_ptr<const std::string>*, ClientError> to_json(BytesView bytes,
                                                                         std::optional<BytesView> header,
                                                                         std::string& out, Instant deadline);
  // The Protobuf message of the value that was decoded last; empty for other formats. Valid until the next call.
  [[nodiscard]] std::string_view last_message() const { return last_message_; }
  // Whether the last call has failed because of json_size_base.
  [[nodiscard]] bool was_too_large() const { return was_too_large_; }

 private:
  // How one message of a writer's schema is read.
  struct Plan {
    std::unique_ptr<Decoder> decoder{};
    const DataType* type = nullptr;
    std::shared_ptr<const std::string> description{};  // made when it is first needed
    std::string error{};                               // why there is no decoder
  };
  struct Writer {
    ClientSchemaPtr schema{};
    std::map<std::string, Plan, std::less<>> plans{};  // by message
    std::string error{};                               // why there is no schema
    Instant retry_at{};                                // after that error
  };
  using WriterKey = std::pair<int32_t, std::optional<Uuid>>;

  // Makes the record's writer the last one, and returns the payload.
  Result<BytesView, ClientError> select_writer(BytesView bytes, std::optional<BytesView> header, Instant deadline);
  Result<void, ClientError> load_writer(const WriterKey& key, Instant deadline);
  // The last writer's plan for a payload.
  Result<Plan*, ClientError> find_plan(BytesView payload);
  [[nodiscard]] Plan make_plan(const Codec& writer, std::string_view message) const;
  // The error about a record of the last writer.
  [[nodiscard]] Failure<ClientError> bad_record(std::string_view why) const;

  const std::shared_ptr<RegistryClient> registry_;
  const Options options_;
  std::map<WriterKey, Writer> writers_;
  uint64_t evicted_count_ = 0;  // the registry's, at the last lookup
  WriterKey last_key_;
  Writer* last_ = nullptr;
  std::string_view last_message_;
  bool was_too_large_ = false;
  BytesBuffer joined_;  // Protobuf's message indexes from a header, and the payload
  JsonSink json_;
  std::shared_ptr<const std::string> any_json_;  // the description of what passes as it is
};

}  // namespace ottla
