// The parser of each format, for parse_schema() (codec.h). It has checked the size of the text, and that the references
// are codecs of the same type.
#pragma once

#include "cluster/schema/codec.h"

namespace ottla::avro {
Result<CodecPtr, std::string> parse(std::string_view text, std::span<const ResolvedReference> references,
                                    SchemaBudget& budget);
}

namespace ottla::json_schema {
Result<CodecPtr, std::string> parse(std::string_view text, std::span<const ResolvedReference> references,
                                    SchemaBudget& budget);
}

namespace ottla::protobuf {
Result<CodecPtr, std::string> parse(std::string_view text, std::span<const ResolvedReference> references,
                                    SchemaBudget& budget);
}
