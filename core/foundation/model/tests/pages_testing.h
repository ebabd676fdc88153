// The reference pages, rendered from the tables they document. pages_test.cc holds the committed pages against them.
#pragma once

#include <string>

namespace ottla {

std::string render_errors_page();
// The files in `rows_directory` say to which subject each setting belongs.
std::string render_settings_page(const std::string& rows_directory);

}  // namespace ottla
