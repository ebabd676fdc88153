#include "cluster/schema/formats.h"
#include "cluster/schema/protobuf/compatibility.h"
#include "cluster/schema/protobuf/imports.h"
#include "cluster/schema/protobuf/options.h"
#include "cluster/schema/protobuf/payload.h"
#include "cluster/schema/protobuf/printer.h"
#include "cluster/schema/protobuf/source.h"
#include "core/foundation/base/base64.h"

namespace ottla::protobuf {

namespace {

// Links a file from read_text(). `linked` gets it with full names and binary options.
const pb::FileDescriptor& link_written(const FileProto& written, Linker& linker, FileProto& linked,
                                       SchemaBudget& budget) {
  FileProto standard = written;
  interpret_options(written, nullptr, standard);
  check_binary_options(standard);
  const pb::FileDescriptor& file = linker.link(standard, budget);
  file.CopyTo(&linked);
  restore_options(standard, linked);
  interpret_options(written, &linker.pool(), linked);
  return file;
}

class ProtobufSchema final : public Codec {
 public:
  ProtobufSchema(const FileProto& written, Imports imports, SchemaBudget& budget) : linker_(std::move(imports)) {
    FileProto linked;
    file_ = &link_written(written, linker_, linked, budget);
    canonical_text_ = print_written(written);
    if (canonical_text_.empty()) refuse({"the schema is empty; expects a .proto file"});
    linked_ = std::make_shared<LinkedFile>(
        LinkedFile{linked.SerializeAsString(), print_linked(linked, linker_.pool(), true)});
    budget.keep(heap_size(canonical_text_) + heap_size(linked_->descriptor) + heap_size(linked_->normalized_text));
    layout_.emplace(*file_, budget);
  }

  // A direct reference wins over another version of the same file that a reference imports.
  static Imports imports_of(std::span<const ResolvedReference> references) {
    Imports imports;
    for (const ResolvedReference& each : references) imports.emplace(each.name, of(*each.schema).linked_);
    for (const ResolvedReference& each : references) {
      const Imports& indirect = of(*each.schema).linker_.imports();
      imports.insert(indirect.begin(), indirect.end());
    }
    return imports;
  }

  [[nodiscard]] SchemaType type() const override { return SchemaType::protobuf; }
  [[nodiscard]] std::string canonical_text() const override { return canonical_text_; }
  [[nodiscard]] std::string normalized_text() const override { return linked_->normalized_text; }

  // Some clients register the built-in files as references, and others do not.
  [[nodiscard]] std::string meaning() const override {
    std::string meaning = linked_->normalized_text;
    for (const auto& [path, file] : linker_.imports()) {
      if (!is_built_in(path)) meaning += '\0' + path + '\0' + file->normalized_text;
    }
    return meaning;
  }

  [[nodiscard]] std::optional<std::string> serialized_text() const override {
    return base64_encode(BytesView::of(linked_->descriptor));
  }

  [[nodiscard]] std::vector<std::string> incompatibilities(const Schema& writer, SchemaBudget&) const override {
    return find_incompatibilities(*file_, *of(writer).file_);
  }

  [[nodiscard]] std::string_view record_name(BytesView payload) const override {
    std::string_view name;
    return catch_refusal([&] { name = layout_->indexed(payload).record.name; }).ok() ? name : "";
  }

  [[nodiscard]] Result<void, std::string> validate(BytesView payload, SchemaBudget& budget) const override {
    return catch_refusal([&] {
      const MessageLayout& message = layout_->indexed(payload);
      validate_message(message, payload, budget);
    });
  }

  [[nodiscard]] Result<const DataType*, std::string> data_type(std::string_view message) const override {
    const DataType* found = nullptr;
    OTTLA_TRY_DONE(catch_refusal([&] { found = &layout_->named(message).record; }));
    return found;
  }

  [[nodiscard]] Result<std::unique_ptr<Decoder>, std::string> decoder(const Codec& writer,
                                                                      std::string_view message) const override {
    std::unique_ptr<Decoder> made;
    OTTLA_TRY_DONE(catch_refusal([&] { made = make_decoder(layout_->named(message), *of(writer).layout_); }));
    return made;
  }

  Result<void, std::string> encode(const JsonValue& value, std::string_view message, BytesBuffer& out) const override {
    return catch_refusal([&] {
      const MessageLayout& layout = layout_->named(message);
      put_message_indexes(out, *layout.descriptor);
      encode_message(layout, value, out);
    });
  }

 private:
  static const ProtobufSchema& of(const Schema& schema) {
    OTTLA_ASSERT(schema.type() == SchemaType::protobuf);
    return static_cast<const ProtobufSchema&>(schema);
  }

  Linker linker_;
  const pb::FileDescriptor* file_ = nullptr;
  std::string canonical_text_;
  std::shared_ptr<const LinkedFile> linked_;
  std::optional<FileLayout> layout_;
};

std::string descriptor_text(const FileProto& descriptor, const Imports& imports, SchemaBudget& budget) {
  check_binary_options(descriptor);
  Linker linker(imports);
  FileProto linked;
  linker.link(descriptor, budget).CopyTo(&linked);
  restore_options(descriptor, linked);
  return print_linked(linked, linker.pool(), false);
}

// A schema is always made from its canonical text, so that it is the same when it is read from the registry.
CodecPtr parse_or_refuse(std::string_view text, const Imports& imports, SchemaBudget& budget) {
  const size_t kept_before = budget.kept_size();
  std::string printed;
  if (std::optional<FileProto> descriptor = read_descriptor(text, budget)) {
    text = printed = descriptor_text(*descriptor, imports, budget);
    budget.reset_memory(kept_before);
  }
  CodecPtr schema = std::make_shared<ProtobufSchema>(read_text(text, budget), imports, budget);
  const std::string canonical = schema->canonical_text();
  if (canonical == text) return schema;
  schema.reset();
  budget.reset_memory(kept_before);
  return std::make_shared<ProtobufSchema>(read_text(canonical, budget), imports, budget);
}

}  // namespace

Result<CodecPtr, std::string> parse(std::string_view text, std::span<const ResolvedReference> references,
                                    SchemaBudget& budget) {
  [[maybe_unused]] const LogSilencer silencer;
  CodecPtr schema;
  try {
    OTTLA_TRY_DONE(
        catch_refusal([&] { schema = parse_or_refuse(text, ProtobufSchema::imports_of(references), budget); }));
  } catch (const FailedCheck& failed) {
    return Failure(std::string("libprotobuf cannot handle this schema: ") + failed.what());
  }
  return schema;
}

}  // namespace ottla::protobuf
