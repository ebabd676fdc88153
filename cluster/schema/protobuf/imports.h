// Links a file with the files that it imports: its references, theirs, and the built-in ones.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// What a schema that imports this one needs of it.
struct LinkedFile {
  std::string descriptor;  // a FileDescriptorProto
  std::string normalized_text;
};

using Imports = std::map<std::string, std::shared_ptr<const LinkedFile>>;  // by their paths

// Owns the descriptors of one schema.
class Linker {
 public:
  explicit Linker(Imports imports) : imports_(std::move(imports)) {}

  // It is called once. The file's options are binary. Those of the result are link_input()'s.
  const pb::FileDescriptor& link(FileProto file, SchemaBudget& budget);

  [[nodiscard]] const pb::DescriptorPool& pool() const { return pool_; }
  // After link(): those that the file needs, directly or not.
  [[nodiscard]] const Imports& imports() const { return imports_; }

 private:
  const pb::FileDescriptor& build(const FileProto& file, SchemaBudget& budget);
  void load(const std::string& path, SchemaBudget& budget);

  pb::DescriptorPool pool_;
  Imports imports_;
  std::set<std::string> begun_;
  size_t loaded_size_ = 0;
};

// Whether a schema may import it without a reference.
bool is_built_in(std::string_view path);
// Has the built-in google/protobuf/descriptor.proto.
const pb::DescriptorPool& descriptor_pool();

}  // namespace ottla::protobuf
