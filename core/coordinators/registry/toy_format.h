// A schema format for the simulator and for tests, which cannot use the real ones of cluster/schema.
//
// A text is a list of fields, such as "a,b,c?". A name consists of letters, digits and '_'. Spaces are ignored. A
// reader needs each of its fields without a '?' in the writer. A schema also has the fields of its references. The
// normalized text is sorted. A field with the name "flaw" is a flaw. With a field "slow", each comparison and each
// validation spends a tenth of limits::kSchemaStepsMax.
//
// A payload is a list of names. It is valid if the schema has them all, and if no field without a '?' is missing. The
// record's name is that of the first field.
//
// A text that is padded with spaces beyond limits::kRegistryInlineWorkSizeMax makes a call use a job.
#pragma once

#include "core/coordinators/registry/schema.h"

namespace ottla {

// It parses every SchemaType in the same way.
const SchemaParser& toy_parser();

}  // namespace ottla
