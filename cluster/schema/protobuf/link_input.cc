#include "cluster/schema/protobuf/link_input.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/model/limits/schema_formats.h"

#include <map>
#include <set>

namespace ottla::protobuf {

namespace {

// The option deprecated_legacy_json_field_conflicts, in binary because 3.21 has no name for it. It turns off the rules
// on JSON names that later versions have added.
constexpr char kOldJsonRulesOfMessage[] = "\x58\x01";
constexpr char kOldJsonRulesOfEnum[] = "\x30\x01";

// In lower case, and without underscores.
std::string folded(std::string_view name) {
  std::string letters = lower_case(name);
  std::erase(letters, '_');
  return letters;
}

class LinkInput {
 public:
  explicit LinkInput(const FileProto& file)
      : is_proto3_(file.syntax() == "proto3"),
        may_declare_options_(file.dependency().empty() && file.ByteSizeLong() <= limits::kProtobufOptionsFileSizeMax) {}

  void prepare(FileProto& file) {
    const bool is_lite = file.options().optimize_for() == pb::FileOptions::LITE_RUNTIME;
    file.clear_options();
    if (is_lite) file.mutable_options()->set_optimize_for(pb::FileOptions::LITE_RUNTIME);
    prepare_scope(file, *file.mutable_message_type(), file.package());
  }

 private:
  template <class Parent>
  void prepare_scope(Parent& parent, pb::RepeatedPtrField<pb::DescriptorProto>& messages, const std::string& scope) {
    for (auto& each : messages) prepare_message(each, qualified(scope, each.name()));
    for (auto& each : *parent.mutable_enum_type()) prepare_enum(each, qualified(scope, each.name()));
    for (auto& each : *parent.mutable_extension()) prepare_field(each, qualified(scope, each.name()));
  }

  void prepare_message(pb::DescriptorProto& message, const std::string& name) {
    // Later versions make a dynamic message of such a type, and recurse through all types that it uses.
    const bool is_options = name == "google.protobuf." + message.name() && name.ends_with("Options");
    if (is_options && !may_declare_options_) {
      refuse({name, " expects a file without imports, of at most ", std::to_string(limits::kProtobufOptionsFileSizeMax),
              " bytes"});
    }
    std::map<int, std::string_view> numbers;
    std::map<std::string, std::string_view> folded_names;
    for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
      const std::string field_name = qualified(name, field.name());
      prepare_field(field, field_name);
      if (is_options && field.label() == pb::FieldDescriptorProto::LABEL_REQUIRED) {
        refuse({field_name, " is an option, and cannot be required"});
      }
      // Later versions search a free number for each field that repeats one, which takes quadratic time.
      if (const auto [first, is_new] = numbers.emplace(field.number(), field.name()); !is_new) {
        refuse({field_name, ": Field number ", std::to_string(field.number()), " is already used by ", first->second});
      }
      if (!is_proto3_) continue;
      if (const auto [first, is_new] = folded_names.emplace(folded(field.name()), field.name()); !is_new) {
        refuse({field_name, " conflicts with the field ", first->second,
                "; proto3 expects names that differ in more than case and underscores"});
      }
    }
    check_reserved_names(message, name);
    (void)message.mutable_options()->MergeFromString(kOldJsonRulesOfMessage);
    prepare_scope(message, *message.mutable_nested_type(), name);
  }

  static void prepare_field(pb::FieldDescriptorProto& field, const std::string& name) {
    if (field.number() >= pb::FieldDescriptor::kFirstReservedNumber &&
        field.number() <= pb::FieldDescriptor::kLastReservedNumber) {
      refuse({name, ": the field numbers 19000 to 19999 are reserved for Protobuf itself"});
    }
    if (field.json_name().size() > limits::kProtobufNameSizeMax || field.json_name().find('\0') != std::string::npos) {
      refuse({name, ": the JSON name is too long, or has a null character"});
    }
    if (field.options().unverified_lazy()) {  // only later versions refuse it for an extension
      field.mutable_options()->clear_unverified_lazy();
      field.mutable_options()->set_lazy(true);
    }
  }

  static void prepare_enum(pb::EnumDescriptorProto& enumeration, const std::string& name) {
    std::set<int> numbers;
    for (const pb::EnumValueDescriptorProto& value : enumeration.value()) {
      // This search for a free number is quadratic, too.
      if (numbers.insert(value.number()).second || enumeration.options().allow_alias()) continue;
      refuse({name, ": ", value.name(), " repeats a number; expects another one, or the option allow_alias"});
    }
    check_reserved_names(enumeration, name);
    (void)enumeration.mutable_options()->MergeFromString(kOldJsonRulesOfEnum);
  }

  template <class Proto>
  static void check_reserved_names(const Proto& proto, const std::string& name) {
    for (const std::string& reserved : proto.reserved_name()) {
      if (reserved.size() > limits::kProtobufNameSizeMax) refuse({name, ": a reserved name is too long"});
    }
  }

  const bool is_proto3_;
  const bool may_declare_options_;
};

}  // namespace

FileProto link_input(FileProto file) {
  file.DiscardUnknownFields();  // the custom options
  LinkInput(file).prepare(file);
  return file;
}

}  // namespace ottla::protobuf
