#include "cluster/schema/protobuf/compatibility.h"

#include <deque>
#include <set>

#include "cluster/schema/error_type.h"
#include "cluster/schema/protobuf/wire.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

namespace {

std::string declared_type(const pb::FieldDescriptor& field) {
  if (field.is_map()) {
    const pb::Descriptor& entry = *field.message_type();
    return "map<" + declared_type(*entry.field(0)) + ", " + declared_type(*entry.field(1)) + ">";
  }
  if (field.enum_type() != nullptr) return std::string(field.enum_type()->full_name());
  if (field.message_type() == nullptr) return std::string(field.type_name());
  return (field.type() == FieldType::TYPE_GROUP ? "group " : "") + std::string(field.message_type()->full_name());
}

std::string_view written_label(const pb::FieldDescriptor& field) {
  // An optional field of proto3 has a oneof of its own, which is not real.
  const bool is_written_optional =
      field.real_containing_oneof() == nullptr && (field.containing_oneof() != nullptr || is_proto2(*field.file()));
  return field.is_repeated() ? "repeated" : field.is_required() ? "required" : is_written_optional ? "optional" : "";
}

std::string field_title(const pb::FieldDescriptor& field) {
  return "the field " + std::string(field.full_name()) + " (number " + std::to_string(field.number()) + ")";
}

// Confluent's name for the difference of two types that do not match. Its kinds are scalars, messages and maps.
std::string_view type_change(const pb::FieldDescriptor& read, const pb::FieldDescriptor& written) {
  const pb::Descriptor* message = read.message_type();
  const pb::Descriptor* other = written.message_type();
  if (read.is_map() != written.is_map() || (message == nullptr) != (other == nullptr)) return "FIELD_KIND_CHANGED";
  if (message == nullptr) return "FIELD_SCALAR_KIND_CHANGED";
  if (!read.is_map()) return "FIELD_NAMED_TYPE_CHANGED";
  const int part = wire_class(message->field(0)->type()) == wire_class(other->field(0)->type()) ? 1 : 0;
  return type_change(*message->field(part), *other->field(part));
}

class Comparison {
 public:
  std::vector<std::string> of(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) {
    if (reader.package() != writer.package()) {
      report("PACKAGE_CHANGED", {"the package is \"", reader.package(), "\" for the reader and \"", writer.package(),
                                 "\" for the writer; keep the package"});
      return std::move(found_);
    }
    for (int at = 0; at < writer.message_type_count(); ++at) expect(reader, *writer.message_type(at));
    for (; !pending_.empty(); pending_.pop_front()) {
      const auto [read, written] = pending_.front();
      compare(*read, *written);
      for (int at = 0; written->file() == &writer && at < written->nested_type_count(); ++at) {
        expect(reader, *written->nested_type(at));
      }
    }
    return std::move(found_);
  }

 private:
  void report(std::string_view type, std::initializer_list<std::string_view> parts) {
    if (found_.size() == limits::kProtobufIncompatibilitiesMax) return;
    std::string message;
    for (const std::string_view part : parts) message += part;
    found_.push_back(with_error_type(std::move(message), type));
  }

  void expect(const pb::FileDescriptor& reader, const pb::Descriptor& written) {
    if (written.options().map_entry()) return;
    const pb::Descriptor* read = reader.pool()->FindMessageTypeByName(written.full_name());
    if (read != nullptr && read->file() == &reader) return visit(*read, written);
    report("MESSAGE_REMOVED",
           {"the reader lacks the writer's message ", written.full_name(), "; declare it in both schemas"});
  }

  void visit(const pb::Descriptor& read, const pb::Descriptor& written) {
    if (seen_.insert(&written).second) pending_.emplace_back(&read, &written);
  }

  void compare(const pb::Descriptor& reader, const pb::Descriptor& writer) {
    for (int at = 0; at < writer.field_count(); ++at) {
      const pb::FieldDescriptor& written = *writer.field(at);
      const pb::FieldDescriptor* read = reader.FindFieldByNumber(written.number());
      if (read != nullptr) compare(*read, written);
      if (read == nullptr && written.is_required()) {
        report("REQUIRED_FIELD_REMOVED",
               {field_title(written), " is required by the writer, and the reader lacks it; keep required fields"});
      }
      const pb::OneofDescriptor* oneof = written.real_containing_oneof();
      const pb::OneofDescriptor* kept = oneof == nullptr ? nullptr : reader.FindOneofByName(oneof->name());
      if (kept != nullptr && (read == nullptr || read->containing_oneof() != kept)) {
        report("ONEOF_FIELD_REMOVED", {field_title(written), " is in the oneof ", oneof->name(),
                                       " only for the writer; keep it in that oneof"});
      }
    }
    for (int at = 0; at < reader.field_count(); ++at) {
      const pb::FieldDescriptor& read = *reader.field(at);
      if (read.is_required() && writer.FindFieldByNumber(read.number()) == nullptr) {
        report("REQUIRED_FIELD_ADDED",
               {field_title(read), " is required by the reader, and the writer lacks it; make a new field optional"});
      }
    }
    for (int at = 0; at < reader.real_oneof_decl_count(); ++at) compare(*reader.oneof_decl(at), writer);
  }

  // The reader keeps one member of a oneof, so the writer must not be able to set two.
  void compare(const pb::OneofDescriptor& oneof, const pb::Descriptor& writer) {
    const pb::FieldDescriptor* first = nullptr;
    for (int at = 0; at < oneof.field_count(); ++at) {
      const pb::FieldDescriptor* written = writer.FindFieldByNumber(oneof.field(at)->number());
      if (written == nullptr) continue;
      if (first == nullptr) {
        first = written;
      } else if (written->containing_oneof() == nullptr || written->containing_oneof() != first->containing_oneof()) {
        const bool is_new = writer.FindOneofByName(oneof.name()) == nullptr;
        return report(is_new ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
                      {"the writer may set both ", first->full_name(), " and ", written->full_name(),
                       ", which the reader has in the oneof ", oneof.name(),
                       "; move a field only into a new oneof, and only one"});
      }
    }
  }

  void compare(const pb::FieldDescriptor& read, const pb::FieldDescriptor& written) {
    if (!match_types(read, written)) {
      return report(type_change(read, written),
                    {field_title(read), " is ", declared_type(read), " for the reader and ", declared_type(written),
                     " for the writer; give a field with a different type a new number"});
    }
    const std::string_view label = written_label(read);
    const std::string_view other = written_label(written);
    if ((read.is_required() && !written.is_required()) ||
        (is_number(read.type()) && label != other && !label.empty() && !other.empty())) {
      report(is_number(read.type()) ? "FIELD_NUMERIC_LABEL_CHANGED" : "",
             {field_title(read), " is ", label.empty() ? "singular" : label, " for the reader and ",
              other.empty() ? "singular" : other, " for the writer; keep the label, or use a new number"});
    }
  }

  bool match_types(const pb::FieldDescriptor& read, const pb::FieldDescriptor& written) {
    if (wire_class(read.type()) != wire_class(written.type()) || read.is_map() != written.is_map()) return false;
    if (read.message_type() == nullptr) return true;
    const pb::Descriptor& message = *read.message_type();
    const pb::Descriptor& other = *written.message_type();
    if (read.is_map()) {
      return match_types(*message.field(0), *other.field(0)) && match_types(*message.field(1), *other.field(1));
    }
    if (message.full_name() != other.full_name()) return false;
    visit(message, other);
    return true;
  }

  std::deque<std::pair<const pb::Descriptor*, const pb::Descriptor*>> pending_;  // the reader's and the writer's
  std::set<const pb::Descriptor*> seen_;                                         // the writer's
  std::vector<std::string> found_;
};

}  // namespace

std::vector<std::string> find_incompatibilities(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) {
  return Comparison().of(reader, writer);
}

}  // namespace ottla::protobuf
