// The files of the console's pages. CMake builds those of web/ into the library (.cmake/embed.cmake).
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "core/foundation/http/message.h"

namespace ottla::console {

struct WebFile {
  std::string_view path;  // "pages/topic.js"
  std::string_view content;
};
std::span<const WebFile> web_files();

// The file that a request's target names. If `folder` is not empty, the content is read from there.
HttpResponse file_response(std::string_view target, const std::string& folder);

}  // namespace ottla::console
