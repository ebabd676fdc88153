// Decodes the keys and values of records into the columns of a stream or table.
// ottla/sql/serialization/decoding.py is its only user.
#pragma once

#include <pybind11/pybind11.h>

namespace ottla::python {

// Adds decode_rows(stream, payloads). It takes an Arrow stream of records, and returns one with these columns added:
// those of each payload, and `_reason`, which says why a record is bad. The stream needs no GIL. No record makes it fail.
void add_sql_decoder(pybind11::module_& module);

}  // namespace ottla::python
