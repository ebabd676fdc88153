// Renders error_codes.h from the table of errors. codes_test.cc compares it with the committed file.
#pragma once

#include <string>

namespace ottla {

std::string render_error_codes();

}  // namespace ottla
