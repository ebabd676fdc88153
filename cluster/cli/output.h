// The program's standard output and error. Other clients choose many of the texts that it prints.
#pragma once

#include <string>
#include "core/foundation/base/printable.h"
#include "core/foundation/base/time.h"

namespace ottla::cli {

// From now on, all that goes to stdout and stderr is made printable(), except for line feeds and tabs. A name that could
// forge a line with those needs printable() itself. The two streams have no fileno() afterwards.
void escape_output();
// For a command whose output is data: stdout gets the exact bytes, unless it is a terminal.
void keep_piped_output_exact();
// Prints "ottla: " and the text, made printable(), as one line on standard error.
void print_warning(const std::string& text);

bool is_output_piped();
// The bytes in the pipe of stdout that its reader has not taken. 0 if it is no pipe, or the system does not tell.
size_t unread_output_size();
// Whether stdout is a pipe whose reader has closed it, or does so within `wait`.
bool is_output_closed(Duration wait = Duration());

// For a command without --yes. Throws a CommandError unless the user agrees at the terminal.
void ask_for_confirmation();

}  // namespace ottla::cli
