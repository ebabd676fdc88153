#include <algorithm>
#include <cmath>

#include "cluster/schema/protobuf/payload.h"
#include "cluster/schema/value_text.h"
#include "core/foundation/base/base64.h"

namespace ottla::protobuf {

namespace {

[[noreturn]] void refuse_value(std::string_view name, const JsonValue& value, std::string_view expected) {
  const bool is_shown = (value.is_number() || value.is_string()) && value.text().size() <= 40;
  refuse({name, " is ", is_shown ? value.dump() : std::string(value.kind_name()), "; expects ", expected});
}

// Keys of maps are strings, and Protobuf's own JSON has 64-bit integers in strings, too.
std::optional<Integer> json_integer(const JsonValue& value) {
  if (value.is_string()) {
    const auto number = json_integer(JsonValue::of_digits(value.text()));
    return number.has_value() && integer_text(*number) == value.text() ? number : std::nullopt;
  }
  if (const auto number = value.integer()) return *number;
  if (const auto number = value.unsigned_integer()) return *number;
  return std::nullopt;
}

uint64_t json_real_bits(FieldType type, const JsonValue& value, std::string_view name) {
  if (const auto non_finite = read_non_finite(value.text())) return real_bits(type, *non_finite);
  const std::optional<double> number = value.real();
  if (!number.has_value()) refuse_value(name, value, "a number");
  if (type == FieldType::TYPE_DOUBLE && is_rounded_integer(value.text(), *number)) {
    refuse_value(name, value, "an integer that a double holds exactly, or a number with a decimal point");
  }
  const uint64_t bits = real_bits(type, *number);
  if (std::isinf(real_of(type, bits))) refuse_value(name, value, "a number in the range of a float");
  return bits;
}

// Errors call the field `name`, which is that of the map or the wrapper if it is in one.
uint64_t json_bits(const FieldLayout& field, const JsonValue& value, std::string_view name) {
  if (field.type == FieldType::TYPE_FLOAT || field.type == FieldType::TYPE_DOUBLE) {
    return json_real_bits(field.type, value, name);
  }
  if (field.type == FieldType::TYPE_BOOL) {
    if (!value.is_boolean()) refuse_value(name, value, "true or false");
    return value.is_true() ? 1 : 0;
  }
  const pb::EnumDescriptor* enumeration = field.descriptor->enum_type();
  if (enumeration != nullptr && value.is_string()) {
    if (const auto* named = enumeration->FindValueByName(value.text())) return bits_of(field.type, named->number());
  }
  const std::optional<Integer> number = json_integer(value);
  if (number.has_value() && fits(field.type, *number) && !field.excludes(*number)) return bits_of(field.type, *number);
  refuse_value(name, value,
               enumeration != nullptr ? "a value of " + std::string(enumeration->full_name()) + ", such as " +
                                            std::string(enumeration->value(0)->name())
                                      : "an integer in the range of " + std::string(field.descriptor->type_name()));
}

// Writes fields in the order of their numbers, as Protobuf's libraries do.
class MessageEncoder {
 public:
  explicit MessageEncoder(BytesBuffer& out) : out_(out) {}

  void record(const MessageLayout& message, const JsonValue& object, std::string_view name, size_t depth) {
    check_value_depth(depth, name);
    if (!object.is_object()) refuse_value(name, object, "an object");
    const size_t first = members_.size();
    size_t required_count = 0;
    for (const JsonValue::Member& member : object.members()) {
      const auto found = message.by_name.find(member.name);
      if (found == message.by_name.end()) refuse({message.record.name, " has no field ", member.name});
      const FieldLayout& field = *found->second;
      const JsonValue& value = field.is_nullable ? chosen(message, field, member.value) : member.value;
      if (field.required_index >= 0) ++required_count;
      if (!field.is_nullable || !value.is_null()) members_.push_back({&field, &value});
    }
    const auto begin = members_.begin() + static_cast<std::ptrdiff_t>(first);
    std::sort(begin, members_.end(), [](Member a, Member b) {
      return std::pair(a.field->slot, a.field->index) < std::pair(b.field->slot, b.field->index);
    });
    const auto twice =
        std::adjacent_find(begin, members_.end(), [](Member a, Member b) { return a.field->slot == b.field->slot; });
    if (twice != members_.end()) {
      if (twice[0].field == twice[1].field) refuse({twice->field->name(), " is given twice"});
      refuse(
          {twice[0].field->name(), " and ", twice[1].field->name(), " are in one oneof; expects at most one of them"});
    }
    for (size_t at = 0; required_count < message.required_count; ++at) {
      const FieldLayout& field = message.fields[at];
      const auto is_it = [&](Member each) { return each.field == &field; };
      if (field.required_index >= 0 && std::none_of(begin, members_.end(), is_it))
        refuse({field.name(), " is required"});
    }
    std::sort(begin, members_.end(), [](Member a, Member b) { return a.field->number < b.field->number; });
    for (size_t at = first; at < members_.size(); ++at) put_member(*members_[at].field, *members_[at].value, depth);
    members_.resize(first);
  }

 private:
  struct Member {
    const FieldLayout* field;
    const JsonValue* value;
  };

  // The value of a choice may be given with the name of its branch.
  static const JsonValue& chosen(const MessageLayout& message, const FieldLayout& field, const JsonValue& value) {
    // NOLINTBEGIN(bugprone-return-const-ref-from-parameter): the value is a part of the caller's document
    if (value.members().size() != 1) return value;
    const JsonValue::Member& only = value.members()[0];
    if (field.message != nullptr && field.message->by_name.contains(only.name)) return value;
    const DataType& choice = *message.record.children[field.index].type;
    return only.name == choice.children[only.value.is_null() ? 0 : 1].name ? only.value : value;
    // NOLINTEND(bugprone-return-const-ref-from-parameter)
  }

  void put_member(const FieldLayout& field, const JsonValue& value, size_t depth) {
    const std::string_view name = field.name();
    if (!field.is_repeated) return put(field, value, name, depth, !field.is_nullable && field.required_index < 0);
    check_value_depth(depth + 1, name);
    if (field.is_map) {
      if (!value.is_object()) refuse_value(name, value, "an object");
      for (const JsonValue::Member& entry : value.members()) {
        put_nested(out_, field.number, WireType::bytes, [&] {
          put_key(field.message->fields[0], entry.name, name);
          put(field.message->fields[1], entry.value, name, depth + 1, false);
        });
      }
    } else if (!value.is_array()) {
      refuse_value(name, value, "an array");
    } else if (field.descriptor->is_packed() && !value.elements().empty()) {
      put_nested(out_, field.number, WireType::bytes, [&] {
        for (const JsonValue& each : value.elements())
          put_number(out_, wire_type(field.type), json_bits(field, each, name));
      });
    } else {
      for (const JsonValue& each : value.elements()) put(field, each, name, depth + 1, false);
    }
  }

  void put_key(const FieldLayout& field, const std::string& key, std::string_view name) {
    if (field.type == FieldType::TYPE_STRING) return put_bytes(out_, field.number, BytesView::of(key));
    const bool is_boolean = key == "true" || key == "false";
    put_scalar(field, is_boolean ? JsonValue::of_boolean(key == "true") : JsonValue::of_string(key), name, false);
  }

  void put(const FieldLayout& field, const JsonValue& value, std::string_view name, size_t depth, bool omits_default) {
    if (field.message == nullptr) return put_scalar(field, value, name, omits_default);
    put_nested(out_, field.number, wire_type(field.type), [&] {
      switch (field.message->shape) {
        case MessageLayout::Shape::record: return record(*field.message, value, name, depth + 1);
        case MessageLayout::Shape::wrapper: return put_scalar(field.message->fields[0], value, name, true);
        case MessageLayout::Shape::timestamp: return put_timestamp(value, name);
      }
    });
  }

  [[gnu::noinline]] void put_scalar(const FieldLayout& field, const JsonValue& value, std::string_view name,
                                    bool omits_default) {
    if (is_number(field.type)) {
      const uint64_t bits = json_bits(field, value, name);
      if (bits != 0 || !omits_default) put_field(out_, field.number, field.type, bits);
      return;
    }
    const bool is_text = field.type == FieldType::TYPE_STRING;
    const std::optional<Bytes> decoded = is_text ? std::nullopt : base64_decode(value.text());
    if (!value.is_string() || (!is_text && !decoded))
      refuse_value(name, value, is_text ? "a string" : "bytes in base64");
    const BytesView bytes = is_text ? BytesView::of(value.text()) : decoded->view();
    if (!bytes.empty() || !omits_default) put_bytes(out_, field.number, bytes);
  }

  [[gnu::noinline]] void put_timestamp(const JsonValue& value, std::string_view name) {
    int64_t seconds = 0;
    int64_t nanos = 0;
    if (const std::optional<int64_t> total = value.integer()) {
      const int64_t borrowed = *total % kNanosPerSecond < 0 ? 1 : 0;
      seconds = *total / kNanosPerSecond - borrowed;
      nanos = *total % kNanosPerSecond + borrowed * kNanosPerSecond;
    } else {
      const Result<SplitTime, std::string> time = read_split_time(timestamp_type(), value);
      if (!time.ok()) refuse({name, " ", time.error()});
      seconds = time->seconds;
      nanos = time->units;
    }
    if (!is_timestamp_second(seconds)) refuse_value(name, value, "a timestamp between the years 1 and 9999");
    if (seconds != 0) put_field(out_, 1, FieldType::TYPE_INT64, static_cast<uint64_t>(seconds));
    if (nanos != 0) put_field(out_, 2, FieldType::TYPE_INT32, static_cast<uint64_t>(nanos));
  }

  BytesBuffer& out_;
  // The members of the messages that are being written, outermost first.
  std::vector<Member> members_;
};

}  // namespace

void encode_message(const MessageLayout& message, const JsonValue& value, BytesBuffer& out) {
  MessageEncoder(out).record(message, value, message.record.name, 1);
}

}  // namespace ottla::protobuf
