// The texts of an Avro schema (core/coordinators/registry/schema.h).
#pragma once

#include "cluster/schema/avro/types.h"

namespace ottla::avro {

// As Java's Schema.toString() writes it. The root of a reference stays a name, and any other type is defined where it
// is first used. An error: that text is too large or too deep to be parsed again.
Result<std::string, std::string> print_canonical(const Document& document);
// Like print_canonical(), but sorts properties and aliases. print_canonical() must have succeeded for the document.
std::string print_normalized(const Document& document);
// Every type that the root leads to, wherever it is defined.
std::string print_meaning(const Document& document);

// One definition without docs and aliases. The named types in it are names.
std::string shape_text(const Type& type);
// As Java writes a finite double: 100.0, 1.0E7.
std::string double_text(double value);

}  // namespace ottla::avro
