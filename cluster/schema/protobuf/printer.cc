#include "cluster/schema/protobuf/printer.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "cluster/schema/protobuf/options.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/utf8.h"
#include "core/foundation/model/limits/registry.h"

namespace ottla::protobuf {

namespace {

using FieldProto = pb::FieldDescriptorProto;
using FieldProtos = std::vector<const FieldProto*>;

std::string quoted_text(std::string_view text) {
  std::string out = "\"";
  while (!text.empty()) {
    const Utf8Step step = utf8_step(text);
    const auto byte = static_cast<uint8_t>(text[0]);
    size_t size = 1;
    if (const size_t at = std::string_view("\"\\\n\r\t").find(text[0]); at != std::string_view::npos) {
      out += {'\\', "\"\\nrt"[at]};
    } else if (!step.valid || byte < ' ' || byte == 0x7f) {
      out += '\\';
      for (const int shift : {6, 3, 0}) out += static_cast<char>('0' + (byte >> shift & 7));
    } else {
      out += text.substr(0, size = step.size);
    }
    text.remove_prefix(size);
  }
  return out + '"';
}

std::string default_json_name(const std::string& name) {
  std::string json;
  for (size_t at = 0; at < name.size(); ++at) {
    if (name[at] != '_') json += at > 0 && name[at - 1] == '_' ? to_upper(name[at]) : name[at];
  }
  return json;
}

Option default_option(const FieldProto& field) {
  const std::string& value = field.default_value();
  if (field.type() == FieldProto::TYPE_STRING) return {"default", Option::Kind::string, value};
  if (field.type() == FieldProto::TYPE_BYTES) return {"default", Option::Kind::token, '"' + value + '"'};  // is escaped
  if (field.type() != FieldProto::TYPE_FLOAT) return {"default", Option::Kind::token, value};
  // The parser writes a float's digits as those of a double, and the linker does not.
  return {"default", Option::Kind::token, SimpleDtoa(pb::io::NoLocaleStrtod(value.c_str(), nullptr))};
}

std::string range_text(int first, int last, int highest) {
  if (first == last) return std::to_string(first);
  return std::to_string(first) + " to " + (last == highest ? "max" : std::to_string(last));
}

struct Oneof {
  const pb::OneofDescriptorProto* proto = nullptr;
  FieldProtos members{};
};

// The messages of a file or a message. Some are declared by a field: a map's entry, and a group.
class NestedMessages {
 public:
  NestedMessages(const pb::RepeatedPtrField<pb::DescriptorProto>& messages, std::string scope_name)
      : scope(std::move(scope_name)), messages_(messages), is_implied_(messages.size()) {
    for (int at = 0; at < messages.size(); ++at) places_[messages[at].name()] = at;
  }

  // Notes the message that the field declares, if any.
  void claim(const FieldProto& field) {
    const std::string name = field.type_name().substr(field.type_name().rfind('.') + 1);
    const auto found = places_.find(name);
    const bool is_here =
        found != places_.end() && (field.type_name() == name || field.type_name() == "." + qualified(scope, name));
    const bool is_group = field.type() == FieldProto::TYPE_GROUP;
    if (!is_group && !(is_here && messages_[found->second].options().map_entry())) return;
    if (!is_here || is_implied_[found->second] || (is_group && field.name() != lower_case(name)) ||
        (is_group ? messages_[found->second].options().map_entry() : field.has_extendee())) {
      refuse({qualified(scope, field.name()), " is a group or a map, and expects a nested type of its own"});
    }
    is_implied_[found->second] = true;
    declared_[&field] = &messages_[found->second];
  }

  [[nodiscard]] const pb::DescriptorProto* declared_by(const FieldProto& field) const {
    const auto found = declared_.find(&field);
    return found == declared_.end() ? nullptr : found->second;
  }

  // The next message that is written on its own. Null if a field's message comes first, or none.
  const pb::DescriptorProto* next() {
    for (; next_ < messages_.size() && is_implied_[next_] && written_count_ > 0; ++next_) --written_count_;
    return next_ == messages_.size() || is_implied_[next_] ? nullptr : &messages_[next_++];
  }
  void field_message_written() { ++written_count_; }

  // One field's message can take the place of another's. But the groups of a oneof need places in a row, so a oneof
  // with several stays where it is. False: it has fewer.
  bool pin(const Oneof& oneof) {
    std::set<int> places;
    for (const FieldProto* member : oneof.members) {
      if (const pb::DescriptorProto* group = declared_by(*member)) places.insert(places_.at(group->name()));
    }
    if (places.size() < 2) return false;
    if (*places.rbegin() - *places.begin() >= std::ssize(places)) {
      refuse({qualified(scope, oneof.proto->name()), " expects its groups in a row among the nested types"});
    }
    pinned_.emplace(*places.begin(), oneof);
    return true;
  }

  // The oneof whose place has come. It is called when next() has returned null.
  std::optional<Oneof> take_pinned() {
    auto found = pinned_.extract(next_);
    return found.empty() ? std::nullopt : std::optional(std::move(found.mapped()));
  }

  const std::string scope;

 private:
  const pb::RepeatedPtrField<pb::DescriptorProto>& messages_;
  std::map<std::string_view, int> places_;
  std::vector<bool> is_implied_;
  std::map<const FieldProto*, const pb::DescriptorProto*> declared_;
  std::map<int, Oneof> pinned_;  // by the place of their first group
  int next_ = 0;
  // The number of messages that were written as part of a field, and that next() has not skipped yet.
  int written_count_ = 0;
};

class Printer {
 public:
  Printer(const FileProto& file, const pb::DescriptorPool* pool, bool normalizes)
      : file_(file), pool_(pool), normalizes_(normalizes), is_proto3_(file.syntax() == "proto3") {}

  std::string print() {
    if (file_.has_syntax() || pool_ != nullptr) line(is_proto3_ ? "syntax = \"proto3\";" : "syntax = \"proto2\";");
    if (!file_.package().empty()) line("package " + file_.package() + ";");
    std::vector<std::pair<std::string, std::string>> imports;
    for (const std::string& path : file_.dependency()) imports.emplace_back("", path);
    for (const int at : file_.public_dependency()) imports[at].first = "public ";
    for (const int at : file_.weak_dependency()) imports[at].first = "weak ";
    if (normalizes_) std::sort(imports.begin(), imports.end());
    for (const std::string_view kind : {"", "public ", "weak "}) {
      for (const auto& each : imports) {
        if (each.first == kind) line(Section::imports, "import " + each.first + quoted_text(each.second) + ";");
      }
    }
    option_lines(file_.options(), file_.package());
    NestedMessages nested(file_.message_type(), file_.package());
    for (const FieldProto& field : file_.extension()) nested.claim(field);
    types_and_extensions(file_, nested);
    for (const pb::ServiceDescriptorProto& each : file_.service()) service(each);
    if (out_.size() > limits::kSchemaSizeMax) too_large();
    return std::move(out_);
  }

 private:
  // An empty line parts two sections.
  enum class Section : uint8_t { none, imports, reserved, options, members, oneofs, ranges, types, extends, services };

  void start(Section section) {
    if (section != section_ && !out_.empty()) out_ += '\n';
    section_ = section;
    indent();
  }

  void indent() {
    if (out_.size() > limits::kSchemaSizeMax) too_large();
    out_.append(2 * depth_, ' ');
  }

  void line(const std::string& text) { out_ += text + '\n'; }

  void line(Section section, const std::string& text) {
    start(section);
    line(text);
  }

  template <class Print>
  void block(const Print& print_content, std::string_view end = "}\n") {
    out_ += " {";
    const Section outer = std::exchange(section_, Section::none);
    ++depth_;
    print_content();
    --depth_;
    if (section_ != Section::none) indent();
    out_ += end;
    section_ = outer;
  }

  [[noreturn]] static void too_large() {
    refuse({"the schema is too large when it is written with full names; expects at most ",
            std::to_string(limits::kSchemaSizeMax), " bytes"});
  }

  // In their order, or in that of `key` if the text is normalized. The first `fixed` stay where they are.
  template <class Proto, class Key>
  std::vector<const Proto*> ordered(const pb::RepeatedPtrField<Proto>& protos, const Key& key, int fixed = 0) const {
    std::vector<const Proto*> found;
    std::multimap<decltype(key(protos[0])), const Proto*> sorted;
    for (const Proto& proto : protos) {
      if (normalizes_ && std::ssize(found) >= fixed) {
        sorted.emplace(key(proto), &proto);
      } else {
        found.push_back(&proto);
      }
    }
    for (const auto& each : sorted) found.push_back(each.second);
    return found;
  }

  // --- Options

  [[nodiscard]] std::vector<Option> options_of(const pb::Message& options, const std::string& scope) const {
    std::vector<Option> found = pool_ == nullptr ? written_options(options) : linked_options(options, *pool_, scope);
    if (normalizes_) {
      std::stable_sort(found.begin(), found.end(), [](const Option& a, const Option& b) { return a.name < b.name; });
    }
    return found;
  }

  void option(const Option& each, std::string_view separator) {
    if (!each.name.empty()) (out_ += each.name) += separator;
    if (each.kind == Option::Kind::token || each.kind == Option::Kind::string) {
      out_ += each.kind == Option::Kind::token ? each.text : quoted_text(each.text);
    } else {
      option_list(each.parts, each.kind == Option::Kind::list ? "[]" : "{}", ": ");
    }
  }

  void option_list(const std::vector<Option>& parts, std::string_view brackets, std::string_view separator) {
    out_ += brackets[0];
    ++depth_;
    for (const Option& part : parts) {
      out_ += &part == parts.data() ? "\n" : ",\n";
      indent();
      option(part, separator);
    }
    --depth_;
    if (!parts.empty()) {
      out_ += '\n';
      indent();
    }
    out_ += brackets[1];
  }

  void option_lines(const pb::Message& options, const std::string& scope) {
    for (const Option& each : options_of(options, scope)) {
      start(Section::options);
      out_ += "option ";
      option(each, " = ");
      line(";");
    }
  }

  void bracketed(const std::vector<Option>& options) {
    if (options.empty()) return;
    out_ += ' ';
    if (options.size() > 1) return option_list(options, "[]", " = ");
    out_ += '[';
    option(options[0], " = ");
    out_ += ']';
  }

  // --- Declarations

  static std::string type_of(const FieldProto& field) {
    return field.has_type_name() ? field.type_name()
                                 : std::string(pb::FieldDescriptor::TypeName(static_cast<FieldType>(field.type())));
  }

  [[nodiscard]] std::string label_of(const FieldProto& field) const {
    if (field.label() == FieldProto::LABEL_REPEATED) return "repeated ";
    if (field.label() == FieldProto::LABEL_REQUIRED) return "required ";
    return field.proto3_optional() || (!is_proto3_ && !field.has_oneof_index()) ? "optional " : "";
  }

  void field(const FieldProto& proto, NestedMessages& nested) {
    const pb::DescriptorProto* declared = nested.declared_by(proto);
    const bool is_group = declared != nullptr && proto.type() == FieldProto::TYPE_GROUP;
    if (declared != nullptr) nested.field_message_written();
    start(Section::members);
    if (is_group) {
      out_ += label_of(proto) + "group " + declared->name();
    } else if (declared != nullptr) {
      out_ += "map<" + type_of(declared->field(0)) + ", " + type_of(declared->field(1)) + "> " + proto.name();
    } else {
      out_ += label_of(proto) + type_of(proto) + " " + proto.name();
    }
    out_ += " = " + std::to_string(proto.number());
    std::vector<Option> options = options_of(proto.options(), nested.scope);
    if (proto.has_default_value()) options.push_back(default_option(proto));
    // Some generators give each field its JSON name.
    if (proto.has_json_name() && (pool_ == nullptr || proto.json_name() != default_json_name(proto.name()))) {
      options.push_back({"json_name", Option::Kind::string, proto.json_name()});
    }
    bracketed(options);
    is_group ? message_body(*declared, nested.scope) : line(";");
  }

  void messages(NestedMessages& nested) {
    for (;;) {
      if (const pb::DescriptorProto* message = nested.next()) {
        start(Section::types);
        out_ += "message " + message->name();
        message_body(*message, nested.scope);
      } else if (const std::optional<Oneof> pinned = nested.take_pinned()) {
        oneof_block(*pinned, nested);
      } else {
        return;
      }
    }
  }

  void oneof_block(const Oneof& oneof, NestedMessages& nested) {
    start(Section::oneofs);
    out_ += "oneof " + oneof.proto->name();
    block([&] {
      option_lines(oneof.proto->options(), nested.scope);
      for (const FieldProto* each : oneof.members) field(*each, nested);
    });
  }

  void messages_before(const FieldProtos& fields, NestedMessages& nested) {
    const auto declares = [&](const FieldProto* each) { return nested.declared_by(*each) != nullptr; };
    if (std::any_of(fields.begin(), fields.end(), declares)) messages(nested);
  }

  // A message's ranges end before `end`, an enum's with it.
  template <class Proto>
  void reserved(const Proto& proto, int past, int highest) {
    for (const auto* range : ordered(proto.reserved_range(), [](const auto& each) { return each.start(); })) {
      line(Section::reserved, "reserved " + range_text(range->start(), range->end() - past, highest) + ";");
    }
    for (const std::string* name : ordered(proto.reserved_name(), [](const std::string& each) { return each; })) {
      line(Section::reserved, "reserved " + quoted_text(*name) + ";");
    }
  }

  void message_body(const pb::DescriptorProto& message, const std::string& scope) {
    NestedMessages nested(message.nested_type(), qualified(scope, message.name()));
    for (const FieldProto& each : message.field()) nested.claim(each);
    for (const FieldProto& each : message.extension()) nested.claim(each);
    block([&] {
      reserved(message, 1, pb::FieldDescriptor::kMaxNumber);
      option_lines(message.options(), scope);
      FieldProtos fields;
      std::vector<Oneof> oneofs;
      std::map<int, size_t> places;  // in `oneofs`
      for (const FieldProto* each : ordered(message.field(), [](const FieldProto& proto) { return proto.number(); })) {
        if (!each->has_oneof_index() || each->proto3_optional()) {
          fields.push_back(each);
          continue;
        }
        const size_t at = places.emplace(each->oneof_index(), oneofs.size()).first->second;
        if (at == oneofs.size()) oneofs.push_back({&message.oneof_decl(each->oneof_index())});
        oneofs[at].members.push_back(each);
      }
      std::erase_if(oneofs, [&](const Oneof& each) { return nested.pin(each); });
      for (const FieldProto* each : fields) {
        messages_before({each}, nested);
        field(*each, nested);
      }
      for (const Oneof& each : oneofs) {
        messages_before(each.members, nested);
        oneof_block(each, nested);
      }
      for (const auto* range : ordered(message.extension_range(), [](const auto& each) { return each.start(); })) {
        start(Section::ranges);
        out_ += "extensions " + range_text(range->start(), range->end() - 1, pb::FieldDescriptor::kMaxNumber);
        bracketed(options_of(range->options(), scope));
        line(";");
      }
      types_and_extensions(message, nested);
    });
  }

  template <class Parent>
  void types_and_extensions(const Parent& parent, NestedMessages& nested) {
    messages(nested);
    for (const auto* each : ordered(parent.enum_type(), [](const auto& proto) { return proto.name(); })) {
      enumeration(*each, nested.scope);
    }
    const FieldProtos fields = ordered(
        parent.extension(), [](const FieldProto& proto) { return std::pair(proto.extendee(), proto.number()); });
    for (size_t at = 0; at < fields.size();) {
      const std::string& extendee = fields[at]->extendee();
      start(Section::extends);
      out_ += "extend " + extendee;
      block([&] {
        while (at < fields.size() && fields[at]->extendee() == extendee) {
          field(*fields[at], nested);
          if (nested.declared_by(*fields[at++]) != nullptr) break;  // messages may be next
        }
      });
      messages(nested);
    }
  }

  void enumeration(const pb::EnumDescriptorProto& proto, const std::string& scope) {
    start(Section::types);
    out_ += "enum " + proto.name();
    block([&] {
      reserved(proto, 0, INT32_MAX);
      option_lines(proto.options(), scope);
      // The first value is the default.
      for (const auto* value : ordered(proto.value(), [](const auto& each) { return each.number(); }, 1)) {
        start(Section::members);
        out_ += value->name() + " = " + std::to_string(value->number());
        bracketed(options_of(value->options(), scope));
        line(";");
      }
    });
  }

  void service(const pb::ServiceDescriptorProto& proto) {
    start(Section::services);
    out_ += "service " + proto.name();
    block([&] {
      option_lines(proto.options(), file_.package());
      for (const pb::MethodDescriptorProto& method : proto.method()) {
        start(Section::members);
        out_ += "rpc " + method.name() + (method.client_streaming() ? " (stream " : " (") + method.input_type() +
                (method.server_streaming() ? ") returns (stream " : ") returns (") + method.output_type() + ")";
        if (!options_of(method.options(), file_.package()).empty()) {
          block([&] { option_lines(method.options(), file_.package()); }, "}");
        }
        line(";");
      }
    });
  }

  const FileProto& file_;
  const pb::DescriptorPool* pool_;  // null for a written file
  const bool normalizes_;
  const bool is_proto3_;
  std::string out_;
  size_t depth_ = 0;
  Section section_ = Section::none;
};

}  // namespace

std::string print_written(const FileProto& file) { return Printer(file, nullptr, false).print(); }

std::string print_linked(const FileProto& file, const pb::DescriptorPool& pool, bool normalizes) {
  return Printer(file, &pool, normalizes).print();
}

}  // namespace ottla::protobuf
