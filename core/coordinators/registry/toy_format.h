// A schema format for the simulator and for tests, which cannot use the real ones of cluster/schema.
//
// A schema text is a list of fields, such as "a,b,c?", where '?' marks an optional field. A name consists of letters,
// digits and '_'. Spaces are ignored. A reader schema is compatible if the writer schema has all of the reader's
// required fields. A schema also has the fields of its references. The normalized text is sorted. A field named "flaw"
// makes Schema::flaw() report it. With a field named "slow", each comparison and each validation spends a tenth of
// limits::kSchemaStepsMax.
//
// A payload is a list of field names. It is valid if the schema has all these fields, and no required field is missing.
// The record's name is the name of the first field.
//
// A text that is padded with spaces beyond limits::kRegistryInlineWorkSizeMax makes a call use a job.
#pragma once

#include "core/coordinators/registry/schema.h"

namespace ottla {

// The toy parser treats every SchemaType in the same way.
const SchemaParser& toy_parser();

}  // namespace ottla
