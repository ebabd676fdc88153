// What differs between the interfaces of libprotobuf 3.21 and of the later versions. No other file asks for the
// version. The differences in what they accept are evened out in source.cc and link_input.cc.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/strtod.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/stubs/common.h>

#include <string>
#include <string_view>

#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/stubs/strutil.h>
#endif

namespace ottla::protobuf {

namespace pb = google::protobuf;

#if GOOGLE_PROTOBUF_VERSION < 4022000

// The method of an error collector, and the type of its texts.
#define OTTLA_PROTOBUF_ON_ERROR AddError
using ErrorText = const std::string&;

using LogSilencer = pb::LogSilencer;
using FailedCheck = pb::FatalException;
using pb::SimpleDtoa;

inline bool is_proto2(const pb::FileDescriptor& file) { return file.syntax() == pb::FileDescriptor::SYNTAX_PROTO2; }
inline bool is_closed(const pb::EnumDescriptor& enumeration) { return is_proto2(*enumeration.file()); }

#else

#define OTTLA_PROTOBUF_ON_ERROR RecordError
using ErrorText = absl::string_view;

// Abseil's log belongs to the whole process, and a check that fails aborts. So libprotobuf gets no input that leads to
// either, and these two do nothing.
struct LogSilencer {};
struct FailedCheck : std::exception {};
using pb::io::SimpleDtoa;

inline bool is_proto2(const pb::FileDescriptor& file) {
  pb::FileDescriptorProto heading;
  file.CopyHeadingTo(&heading);
  return heading.syntax() != "proto3";
}
inline bool is_closed(const pb::EnumDescriptor& enumeration) { return enumeration.is_closed(); }

#endif

}  // namespace ottla::protobuf
