// Checks, decodes and encodes messages. layout.h says how their values look.
#pragma once

#include "cluster/schema/codec.h"
#include "cluster/schema/protobuf/layout.h"

namespace ottla::protobuf {

// It is stricter than a decoder: a field that the message does not declare is refused, unless its number is one for
// extensions. Almost any message would pass for any other otherwise.
void validate_message(const MessageLayout& message, BytesView bytes, SchemaBudget& budget);

// Fields are matched by their numbers, and those that `reader` lacks are skipped. A value that the reader's field
// cannot hold is an error.
std::unique_ptr<Decoder> make_decoder(const MessageLayout& reader, const FileLayout& writer);

void encode_message(const MessageLayout& message, const JsonValue& value, BytesBuffer& out);

}  // namespace ottla::protobuf
