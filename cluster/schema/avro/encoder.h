// Writes JSON values in Avro's binary encoding.
#pragma once

#include "cluster/schema/avro/types.h"

namespace ottla::avro {

// All calls on one encoder share limits::kAvroStepsMax. It bounds the tries of branches, and defaults within defaults.
class Encoder {
 public:
  enum class Input : uint8_t {
    plain,          // data_type.h
    default_value,  // as in a schema: without logical types, and with a character for each byte
    // Like default_value, but any string is accepted for bytes, a fixed or an enum, as in Java. The output is not
    // usable.
    default_to_check,
  };

  explicit Encoder(Input input, SchemaBudget* budget = nullptr) : input_(input), budget_(budget) {}

  // False: fault() says why, and `out` has a part of the value.
  bool encode(const Type& type, const JsonValue& value, BytesBuffer& out);
  [[nodiscard]] const Fault& fault() const { return fault_; }
  // At least one for each value that it has written.
  [[nodiscard]] size_t step_count() const { return steps_; }

 private:
  bool write(const Type& type, const JsonValue& value);
  bool write_integer(const Type& type, const JsonValue& value);
  bool write_real(const Type& type, const JsonValue& value);
  bool write_string(const Type& type, const JsonValue& value);
  bool write_bytes(const Type& type, const JsonValue& value);
  bool write_record(const Type& type, const JsonValue& value);
  bool write_collection(const Type& type, const JsonValue& value);
  bool write_union(const Type& type, const JsonValue& value);
  bool put_long(int64_t value);
  bool put_bytes(const Type& type, std::string_view bytes);
  bool spend(size_t steps);
  bool refuse(const JsonValue& value, std::string_view expected);

  Input input_;
  SchemaBudget* budget_;
  BytesBuffer* out_ = nullptr;
  Fault fault_;
  size_t depth_ = 0;
  size_t steps_ = 0;
  std::vector<const JsonValue*> members_;  // for each field of the open records
};

}  // namespace ottla::avro
