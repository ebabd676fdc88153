// Turns keys and values into text for a person: by their schema, or else as JSON, UTF-8, an integer, or hex.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/clients/records/serdes.h"
#include "cluster/server/console/session.h"
#include "core/foundation/base/json_writer.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla::console {

class RecordDecoder {
 public:
  enum class Part : uint8_t { key, value };

  RecordDecoder(Call& call, const std::string& topic);

  // The text that a search looks at. It is valid until the next call for the same part. Nothing for a null.
  // Throws if a limit keeps it from being decoded.
  std::optional<std::string_view> text_of(const RecordView& record, Part part);
  // Both write an object with the members format, text and size, or null. Unless `is_full`, a long text is cut.
  void write(const RecordView& record, Part part, bool is_full, JsonWriter& json);
  void write_plain(std::optional<BytesView> bytes, bool is_full, JsonWriter& json);
  // Call this before writing `text` and `base64_size` bytes as base64. Throws if the result would become too large.
  void count_output(std::string_view text, size_t base64_size);

  // Why schemas could not be looked up; empty if they could.
  [[nodiscard]] const std::string& registry_error() const { return registry_error_; }

 private:
  struct Side {
    Deserializer deserializer;
    std::string text{};
  };
  // Whether `text` has the value now. Otherwise `why` says why not, unless the record names no schema.
  bool decode(const RecordView& record, Part part, std::string& why);
  void write_text(std::string_view format, std::string_view text, BytesView bytes, bool is_full, JsonWriter& json);
  void write_hex(BytesView bytes, bool is_full, JsonWriter& json);
  void write_without_schema(BytesView bytes, bool is_full, JsonWriter& json);
  Side& side_of(Part part) { return part == Part::key ? key_ : value_; }

  Call& call_;
  Side key_;
  Side value_;
  std::optional<bool> has_registry_;
  std::string registry_error_;
  bool was_too_large_ = false;  // a limit is why the last decode() has failed
  size_t output_size_ = 0;
};

}  // namespace ottla::console
