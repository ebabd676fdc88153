#include "cluster/schema/protobuf/layout.h"

#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

namespace {

DataType::Kind scalar_kind(const pb::FieldDescriptor& field) {
  using Kind = DataType::Kind;
  switch (field.cpp_type()) {
    case pb::FieldDescriptor::CPPTYPE_INT32: return Kind::int32;
    case pb::FieldDescriptor::CPPTYPE_INT64: return Kind::int64;
    case pb::FieldDescriptor::CPPTYPE_UINT32: return Kind::uint32;
    case pb::FieldDescriptor::CPPTYPE_UINT64: return Kind::uint64;
    case pb::FieldDescriptor::CPPTYPE_DOUBLE: return Kind::float64;
    case pb::FieldDescriptor::CPPTYPE_FLOAT: return Kind::float32;
    case pb::FieldDescriptor::CPPTYPE_BOOL: return Kind::boolean;
    case pb::FieldDescriptor::CPPTYPE_ENUM: return Kind::enumeration;
    default: return field.type() == FieldType::TYPE_STRING ? Kind::string : Kind::bytes;
  }
}

// A schema may declare messages of its own with the well-known names, so the fields must agree, too.
MessageLayout::Shape shape_of(const pb::Descriptor& message) {
  using Shape = MessageLayout::Shape;
  const auto is_plain = [&](int at) {
    const pb::FieldDescriptor& field = *message.field(at);
    return field.number() == at + 1 && !field.is_repeated() && !field.has_presence();
  };
  const pb::Descriptor::WellKnownType known = message.well_known_type();
  if (known == pb::Descriptor::WELLKNOWNTYPE_TIMESTAMP && message.field_count() == 2 && is_plain(0) && is_plain(1) &&
      message.field(0)->type() == FieldType::TYPE_INT64 && message.field(1)->type() == FieldType::TYPE_INT32) {
    return Shape::timestamp;
  }
  const bool is_wrapper = known >= pb::Descriptor::WELLKNOWNTYPE_DOUBLEVALUE &&
                          known <= pb::Descriptor::WELLKNOWNTYPE_BOOLVALUE && message.field_count() == 1 && is_plain(0);
  return is_wrapper ? Shape::wrapper : Shape::record;
}

// Some serializers do not count the entries of maps. An index that names an entry is from one of them.
const pb::Descriptor* nested_at(const MessageLayout& layout, int index) {
  const pb::Descriptor& parent = *layout.descriptor;
  if (index >= parent.nested_type_count()) return nullptr;
  if (!parent.nested_type(index)->options().map_entry()) return parent.nested_type(index);
  return index < std::ssize(layout.nested) ? layout.nested[static_cast<size_t>(index)] : nullptr;
}

}  // namespace

bool FieldLayout::excludes(Integer value) const {
  return type == FieldType::TYPE_ENUM && is_closed(*descriptor->enum_type()) &&
         descriptor->enum_type()->FindValueByNumber(static_cast<int>(value)) == nullptr;
}

const DataType& timestamp_type() {
  static const DataType* const type = new DataType{.kind = DataType::Kind::timestamp, .scale = 9};
  return *type;
}

FileLayout::FileLayout(const pb::FileDescriptor& file, SchemaBudget& budget) : file_(file) {
  for (int at = 0; at < file.message_type_count(); ++at) layout_of(*file.message_type(at));
  // Filling one adds those that it uses. Recursion would follow a chain of any length.
  for (size_t at = 0; at < messages_.size(); ++at) fill(messages_[at], budget);  // NOLINT(modernize-loop-convert)
}

MessageLayout& FileLayout::layout_of(const pb::Descriptor& message) {
  MessageLayout*& layout = layouts_[&message];
  if (layout == nullptr) {
    layout = &messages_.emplace_back();
    layout->descriptor = &message;
    layout->shape = shape_of(message);
    layout->record = {DataType::Kind::record, std::string(message.full_name())};
  }
  return *layout;
}

const DataType* FileLayout::value_type(const pb::FieldDescriptor& field) {
  if (field.message_type() == nullptr) {
    return keep({scalar_kind(field), field.enum_type() == nullptr ? "" : std::string(field.enum_type()->full_name())});
  }
  const MessageLayout& layout = layout_of(*field.message_type());
  if (layout.shape == MessageLayout::Shape::wrapper) return value_type(*field.message_type()->field(0));
  return layout.shape == MessageLayout::Shape::timestamp ? &timestamp_type() : &layout.record;
}

void FileLayout::fill(MessageLayout& layout, SchemaBudget& budget) {
  const auto size_of = [](const DataType& type) {
    size_t size = sizeof type + kAllocationOverhead + heap_size(type.name) + heap_size(type.children);
    for (const DataType::Child& child : type.children) size += heap_size(child.name);
    return size;
  };
  const pb::Descriptor& message = *layout.descriptor;
  for (int at = 0; message.file() == &file_ && at < message.nested_type_count(); ++at) {
    layout_of(*message.nested_type(at));
    if (!message.nested_type(at)->options().map_entry()) layout.nested.push_back(message.nested_type(at));
  }
  std::vector<const pb::FieldDescriptor*> fields;
  for (int at = 0; at < message.field_count(); ++at) fields.push_back(message.field(at));
  if (message.extension_range_count() > 0) file_.pool()->FindAllExtensions(&message, &fields);

  for (const pb::FieldDescriptor* each : fields) {
    const auto index = static_cast<uint32_t>(layout.fields.size());
    FieldLayout& field = layout.fields.emplace_back();
    field.descriptor = each;
    field.message = each->message_type() == nullptr ? nullptr : &layout_of(*each->message_type());
    field.type = each->type();
    field.number = each->number();
    field.index = index;
    field.slot = each->containing_oneof() == nullptr ? index : each->containing_oneof()->field(0)->index();
    if (each->is_required()) field.required_index = static_cast<int>(layout.required_count++);
    field.is_repeated = each->is_repeated();
    field.is_map = each->is_map();
    field.is_nullable = !each->is_repeated() && !each->is_required() && (each->has_presence() || each->is_extension());

    const size_t type_count = types_.size();
    const DataType* type = nullptr;
    if (field.is_map) {
      const pb::Descriptor& entry = *each->message_type();
      type = keep(
          {DataType::Kind::map, "", {{"key", value_type(*entry.field(0))}, {"value", value_type(*entry.field(1))}}});
    } else {
      type = value_type(*each);
      if (field.is_repeated) type = keep({DataType::Kind::list, "", {{"element", type}}});
    }
    if (field.is_nullable) {
      const std::string name(field.message != nullptr ? each->message_type()->full_name()
                             : type->name.empty()     ? each->type_name()
                                                      : type->name);
      type = keep({DataType::Kind::choice, "", {{"null", keep({})}, {name, type}}});
    }
    for (size_t at = type_count; at < types_.size(); ++at) require_budget(budget.keep(size_of(types_[at])));
    layout.record.children.push_back(
        {each->is_extension() ? "[" + std::string(each->full_name()) + "]" : std::string(each->name()), type});
  }
  for (const FieldLayout& field : layout.fields) {
    layout.by_number.emplace(field.number, &field);
    layout.by_name.emplace(layout.record.children[field.index].name, &field);
  }
  for (const FieldLayout& field : layout.fields) {
    if (!field.descriptor->is_extension()) layout.by_name.emplace(field.descriptor->json_name(), &field);
  }
  const size_t entry_count = 3 + layout.by_number.size() + layout.by_name.size();
  require_budget(
      budget.keep(sizeof layout + size_of(layout.record) + heap_size(layout.fields) + entry_count * kMapEntrySize));
}

const MessageLayout& FileLayout::named(std::string_view name) const {
  if (file_.message_type_count() == 0) refuse({"the schema declares no message"});
  const pb::Descriptor* message =
      name.empty() ? file_.message_type(0) : file_.pool()->FindMessageTypeByName(std::string(name));
  if (message == nullptr || message->file() != &file_ || message->options().map_entry()) {
    refuse({"the schema declares no message ", name, "; expects a full name such as ",
            file_.message_type(0)->full_name()});
  }
  return *layouts_.at(message);
}

const MessageLayout& FileLayout::indexed(BytesView& payload) const {
  const auto take = [&] {
    const Varint<int32_t> read = read_varint(payload.data(), payload.size());
    if (read.used == 0 || read.value < 0) refuse({"the payload does not begin with message indexes"});
    payload = payload.from(read.used);
    return read.value;
  };
  int32_t count = take();
  const int32_t first = count == 0 ? 0 : take();
  const pb::Descriptor* message = first < file_.message_type_count() ? file_.message_type(first) : nullptr;
  for (; count > 1 && message != nullptr; --count) message = nested_at(*layouts_.at(message), take());
  if (message == nullptr) refuse({"the payload's message indexes name no message of the schema"});
  return *layouts_.at(message);
}

void put_message_indexes(BytesBuffer& out, const pb::Descriptor& message) {
  if (&message == message.file()->message_type(0)) return out.append(uint8_t{0});
  int32_t indexes[limits::kProtobufDepthMax];
  int32_t count = 0;
  for (const pb::Descriptor* at = &message; at != nullptr; at = at->containing_type()) indexes[count++] = at->index();
  put_number(out, WireType::varint, zigzag(count));
  while (count > 0) put_number(out, WireType::varint, zigzag(indexes[--count]));
}

}  // namespace ottla::protobuf
