// Options, between the form that a text has and the binary form that a descriptor has.
#pragma once

#include <vector>

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// An option, or a part of its value.
struct Option {
  enum class Kind : uint8_t { token, string, message, list };

  std::string name;  // as in a text: deprecated, (confluent.field_meta).doc, [an.extension]; empty in a list
  Kind kind = Kind::token;
  std::string text{};  // a number or a word; the bytes of a string
  std::vector<Option> parts{};
};

// `options` is a FileOptions or one of its like, as read_text() makes them.
std::vector<Option> written_options(const pb::Message& options);
// Like written_options(), but for the binary options of an element in the message or package `scope`. Equal options
// give equal results.
std::vector<Option> linked_options(const pb::Message& options, const pb::DescriptorPool& pool,
                                   const std::string& scope);

// Sets the options of `file`, which has the elements of `written`, to the binary form of the written ones. Custom
// options are left out if there is no pool to look them up in.
void interpret_options(const FileProto& written, const pb::DescriptorPool* pool, FileProto& file);
// Gives `file` the options of `original`, which has the same elements, in place of its own.
void restore_options(const FileProto& original, FileProto& file);
// Refuses the options of a descriptor that libprotobuf would interpret, or that no decoder here can follow.
void check_binary_options(const FileProto& file);

}  // namespace ottla::protobuf
