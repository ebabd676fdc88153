// The messages of a file, prepared for reading and writing payloads, with their types (data_type.h).
//
//   a field that can be unset          a choice of null and its type; so is each member of a oneof
//   an enum                            its value's name; a number without a name is its digits
//   google.protobuf.Timestamp          a timestamp in nanoseconds
//   google.protobuf.Int32Value, ...    the type that it wraps
//   an extension                       a field with the name [full.name]
#pragma once

#include <deque>
#include <map>
#include <unordered_map>
#include <vector>

#include "cluster/schema/data_type.h"
#include "cluster/schema/protobuf/wire.h"
#include "core/foundation/base/keyed_hash.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

struct MessageLayout;

struct FieldLayout {
  const pb::FieldDescriptor* descriptor = nullptr;
  // The nested layout is set if the field is a message, a group or a map.
  const MessageLayout* message = nullptr;
  FieldType type = FieldType::TYPE_INT32;
  int number = 0;
  uint32_t index = 0;  // in its message
  uint32_t slot = 0;   // the members of a oneof share the index of the first
  int required_index = -1;
  bool is_repeated = false;
  bool is_map = false;
  bool is_nullable = false;

  [[nodiscard]] std::string_view name() const { return descriptor->full_name(); }
  // Whether a value with this encoding belongs to the field. Repeated numbers may be packed or not.
  [[nodiscard]] bool takes(WireType found) const {
    return found == wire_type(type) || (found == WireType::bytes && is_repeated && is_number(type));
  }
  // Whether the field is an enum of proto2 that lacks this number.
  [[nodiscard]] bool excludes(Integer value) const;
};

struct MessageLayout {
  enum class Shape : uint8_t { record, timestamp, wrapper };  // as the value of a field

  const pb::Descriptor* descriptor = nullptr;
  Shape shape = Shape::record;
  DataType record;
  std::vector<FieldLayout> fields;  // as the record's children
  size_t required_count = 0;
  std::vector<const pb::Descriptor*> nested;  // without the entries of maps; only for the file's own messages
  std::unordered_map<uint32_t, const FieldLayout*, KeyedHash> by_number;
  std::unordered_map<std::string_view, const FieldLayout*, KeyedHash> by_name;  // and by JSON name

  [[nodiscard]] const FieldLayout* find(uint32_t number) const {
    if (number <= fields.size() && fields[number - 1].number == static_cast<int>(number)) return &fields[number - 1];
    const auto found = by_number.find(number);
    return found == by_number.end() ? nullptr : found->second;
  }
};

const DataType& timestamp_type();
inline constexpr int64_t kNanosPerSecond = 1'000'000'000;
// Protobuf allows the years 1 to 9999.
constexpr bool is_timestamp_second(Integer seconds) { return seconds >= -62'135'596'800 && seconds <= 253'402'300'799; }

class FileLayout {
 public:
  FileLayout(const pb::FileDescriptor& file, SchemaBudget& budget);
  FileLayout(const FileLayout&) = delete;
  FileLayout& operator=(const FileLayout&) = delete;

  // A message of this file by its full name; the first for an empty one.
  [[nodiscard]] const MessageLayout& named(std::string_view name) const;
  // Takes the message indexes from the beginning of a payload.
  [[nodiscard]] const MessageLayout& indexed(BytesView& payload) const;

 private:
  MessageLayout& layout_of(const pb::Descriptor& message);
  void fill(MessageLayout& layout, SchemaBudget& budget);
  const DataType* value_type(const pb::FieldDescriptor& field);
  const DataType* keep(DataType type) { return &types_.emplace_back(std::move(type)); }

  const pb::FileDescriptor& file_;
  std::deque<MessageLayout> messages_;
  std::map<const pb::Descriptor*, MessageLayout*> layouts_;
  std::deque<DataType> types_;
};

void put_message_indexes(BytesBuffer& out, const pb::Descriptor& message);

// Records, lists and maps count, each as one level.
inline void check_value_depth(size_t depth, std::string_view name) {
  if (depth <= limits::kValueDepthMax) return;
  refuse({name, " is nested too deeply; expects at most ", std::to_string(limits::kValueDepthMax), " levels"});
}

}  // namespace ottla::protobuf
