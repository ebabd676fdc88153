// Reads the text of an Avro schema. It accepts what Avro's Java library does: comments, a name that is defined further
// down, and a repeated definition that equals the first.
#pragma once

#include "cluster/schema/avro/types.h"

namespace ottla::avro {

using DocumentPtr = std::shared_ptr<const Document>;

// The text may use every named type of the references, and of their references.
Result<DocumentPtr, std::string> parse_document(std::string_view text, std::vector<DocumentPtr> references,
                                                SchemaBudget& budget);

}  // namespace ottla::avro
