#include "cluster/schema/protobuf/imports.h"

#include "cluster/schema/protobuf/built_in_files.h"
#include "cluster/schema/protobuf/link_input.h"
#include "cluster/schema/protobuf/source.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

namespace {

constexpr char kDescriptorPath[] = "google/protobuf/descriptor.proto";
constexpr char kOwnPath[] = "default";  // as Confluent names the file of a schema

class LinkErrors final : public pb::DescriptorPool::ErrorCollector {
 public:
  void OTTLA_PROTOBUF_ON_ERROR(ErrorText path, ErrorText element, const pb::Message*, ErrorLocation,
                               ErrorText message) override {
    if (!first.empty()) return;
    if (path != kOwnPath) first = "in the import " + std::string(path) + ": ";
    if (element != path && !element.empty()) first += std::string(element) + ": ";
    first += message;
  }

  std::string first;
};

const BuiltInFile* find_built_in(std::string_view path) {
  for (const BuiltInFile& file : kBuiltInFiles) {
    if (file.path == path) return &file;
  }
  return nullptr;
}

FileProto built_in_proto(const std::string& path, SchemaBudget& budget) {
  FileProto file;
  if (path == kDescriptorPath) {
    descriptor_pool().FindFileByName(path)->CopyTo(&file);
    return file;
  }
  const BuiltInFile* found = find_built_in(path);
  if (found == nullptr) refuse({"the import \"", path, "\" is not built in; expects a reference with this name"});
  file = read_text("syntax = 'proto3';" + std::string(found->text), budget);
  std::string package = path.substr(0, path.rfind('/'));
  std::replace(package.begin(), package.end(), '/', '.');
  file.set_package(package);
  return file;
}

// What a pool takes for the names of these elements and for the entries in its tables. `scope` is the size of a name.
template <class Protos>
size_t symbols_size(const Protos& protos, size_t scope) {
  constexpr size_t kSymbolSize = 192;
  size_t size = 0;
  for (const auto& proto : protos) size += kSymbolSize + scope + 4 * proto.name().size();  // in several spellings
  return size;
}

template <class Parent>
size_t scope_size(const Parent& parent, const pb::RepeatedPtrField<pb::DescriptorProto>& messages, size_t scope) {
  size_t size = symbols_size(messages, scope) + 2 * symbols_size(parent.enum_type(), scope) +
                symbols_size(parent.extension(), scope);
  for (const auto& enumeration : parent.enum_type()) size += symbols_size(enumeration.value(), scope);
  for (const pb::DescriptorProto& message : messages) {
    const size_t inner = scope + 1 + message.name().size();
    size += symbols_size(message.field(), inner) + symbols_size(message.oneof_decl(), inner) +
            scope_size(message, message.nested_type(), inner);
  }
  return size;
}

}  // namespace

bool is_built_in(std::string_view path) { return path == kDescriptorPath || find_built_in(path) != nullptr; }

const pb::DescriptorPool& descriptor_pool() {
  static const pb::DescriptorPool* const pool = [] {  // threads may use it while the process exits
    SchemaBudget unlimited;
    FileProto file = read_text(kDescriptorText, unlimited);
    file.set_name(kDescriptorPath);
    auto* made = new pb::DescriptorPool();
    const pb::FileDescriptor* built = made->BuildFile(file);
    OTTLA_ASSERT(built != nullptr);
    return made;
  }();
  return *pool;
}

const pb::FileDescriptor& Linker::link(FileProto file, SchemaBudget& budget) {
  pool_.EnforceWeakDependencies(true);
  file.set_name(kOwnPath);
  begun_.insert(kOwnPath);
  const pb::FileDescriptor& built = build(file, budget);
  std::erase_if(imports_, [&](const auto& each) { return !begun_.contains(each.first); });
  begun_.clear();
  return built;
}

const pb::FileDescriptor& Linker::build(const FileProto& file, SchemaBudget& budget) {
  constexpr size_t kFileSize = 2048;
  // A descriptor takes about as much as its proto. Each part of the package's name is a symbol.
  const size_t proto_size = file.SpaceUsedLong();
  const size_t scope = file.package().size();
  size_t size = kFileSize + proto_size + scope_size(file, file.message_type(), scope) +
                symbols_size(file.service(), scope) +
                static_cast<size_t>(std::ranges::count(file.package(), '.')) * kMapEntrySize;
  for (const auto& service : file.service()) size += symbols_size(service.method(), scope + service.name().size());
  require_budget(budget.keep(size) && budget.has_room(2 * proto_size) && budget.spend(size / 32));
  for (const std::string& path : file.dependency()) load(path, budget);
  LinkErrors errors;
  const pb::FileDescriptor* built = pool_.BuildFileCollectingErrors(link_input(file), &errors);
  if (built == nullptr) refuse({errors.first.empty() ? "the schema cannot be linked" : errors.first});
  return *built;
}

void Linker::load(const std::string& path, SchemaBudget& budget) {
  if (pool_.FindFileByName(path) != nullptr) return;
  if (!begun_.insert(path).second) refuse({"the import \"", path, "\" imports itself, directly or indirectly"});
  const auto file = std::make_unique<FileProto>();
  const auto given = imports_.find(path);
  if (given != imports_.end()) loaded_size_ += given->second->descriptor.size();
  if (begun_.size() > limits::kProtobufImportsMax + 1 || loaded_size_ > limits::kProtobufImportsSizeMax) {
    refuse({"the schema imports too much, directly or indirectly; expects at most ",
            std::to_string(limits::kProtobufImportsMax), " files with ",
            std::to_string(limits::kProtobufImportsSizeMax), " bytes"});
  }
  if (given == imports_.end()) {
    *file = built_in_proto(path, budget);
  } else if (!file->ParseFromString(given->second->descriptor)) {
    refuse({"the import \"", path, "\" cannot be read"});
  }
  file->set_name(path);
  build(*file, budget);
}

}  // namespace ottla::protobuf
