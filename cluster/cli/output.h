// The program's standard output and error. Other clients choose many of the texts that it prints.
#pragma once

#include "core/base/printable.h"

namespace ottla::cli {

// From now on, all that goes to stdout and stderr is made printable(), except for line feeds and tabs. A name that could
// forge a line with those needs printable() itself. The two streams have no fileno() afterwards.
void escape_output();
// For a command whose output is data: stdout gets the exact bytes, unless it is a terminal.
void keep_piped_output_exact();

}  // namespace ottla::cli
