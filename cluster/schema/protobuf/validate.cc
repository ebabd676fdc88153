#include "cluster/schema/protobuf/payload.h"
#include "core/foundation/base/utf8.h"

namespace ottla::protobuf {

namespace {

// Which required fields a message has had. Only one with more than 64 allocates.
class RequiredFields {
 public:
  explicit RequiredFields(size_t count) : others_(count > 64 ? count : 0) {}

  void add(int index) {
    if (has(index)) return;
    ++count_;
    if (index < 64) {
      first_ |= uint64_t{1} << index;
    } else {
      others_[index] = true;
    }
  }
  [[nodiscard]] bool has(int index) const { return index < 64 ? (first_ >> index & 1) != 0 : others_[index]; }
  [[nodiscard]] size_t count() const { return count_; }

 private:
  uint64_t first_ = 0;
  std::vector<bool> others_;
  size_t count_ = 0;
};

void validate_number(const FieldLayout& field, uint64_t bits) {
  if (field.type != FieldType::TYPE_ENUM) return;
  if (const Integer value = integer_of(field.type, bits); field.excludes(value)) {
    refuse({field.name(), " is ", integer_text(value), "; expects a value of ",
            field.descriptor->enum_type()->full_name()});
  }
}

void validate_fields(const MessageLayout& message, BytesView bytes, size_t depth, SchemaBudget& budget) {
  check_value_depth(depth, message.record.name);
  RequiredFields required(message.required_count);
  for (WireReader reader(bytes, message.record.name); !reader.at_end();) {
    const WireField found = reader.field();
    const FieldLayout* field = message.find(found.number);
    // The end of a group is found by reading it, and so again at each level.
    const bool is_unread = found.type == WireType::bytes && field != nullptr && field->message != nullptr;
    require_budget(budget.spend(1 + (is_unread ? 0 : found.bytes.size() / 8)));
    if (field == nullptr) {
      budget.spend(static_cast<size_t>(message.descriptor->extension_range_count()) / 16);
      if (message.descriptor->IsExtensionNumber(static_cast<int>(found.number))) continue;
      refuse({message.record.name, " has no field with the number ", std::to_string(found.number)});
    }
    if (!field->takes(found.type)) {
      refuse({field->name(), " has a value that is not of the type ", field->descriptor->type_name()});
    }
    if (field->required_index >= 0) required.add(field->required_index);
    if (field->message != nullptr) {
      validate_fields(*field->message, found.bytes, depth + (field->is_repeated && !field->is_map ? 2 : 1), budget);
    } else if (!is_number(field->type)) {
      if (field->type == FieldType::TYPE_STRING && !is_utf8(found.bytes.text()))
        refuse({field->name(), " is not UTF-8"});
    } else if (found.type != WireType::bytes) {
      validate_number(*field, found.bits);
    } else {
      for (WireReader packed(found.bytes, field->name()); !packed.at_end();) {
        require_budget(budget.spend(field->type == FieldType::TYPE_ENUM ? 1 : 0));
        validate_number(*field, packed.number(wire_type(field->type)));
      }
    }
  }
  if (required.count() == message.required_count) return;
  for (const FieldLayout& field : message.fields) {
    if (field.required_index >= 0 && !required.has(field.required_index)) refuse({field.name(), " is required"});
  }
}

}  // namespace

void validate_message(const MessageLayout& message, BytesView bytes, SchemaBudget& budget) {
  validate_fields(message, bytes, 1, budget);
}

}  // namespace ottla::protobuf
