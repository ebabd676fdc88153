#include "cluster/server/console/files.h"

#include <algorithm>

#include "core/foundation/model/limits/http.h"
#include "core/foundation/os/named_file.h"

namespace ottla::console {

// Only names that are built in are served, so no target can name another file of the folder.
HttpResponse file_response(std::string_view target, const std::string& folder) {
  std::string_view path = target.substr(1, target.find('?') - 1);
  if (path.empty()) path = "index.html";
  const auto file = std::ranges::find(web_files(), path, &WebFile::path);
  if (file == web_files().end()) return plain_error(404, "there is no such file; the console is at /");
  HttpResponse response{.content_type = path.ends_with(".html")   ? "text/html; charset=utf-8"
                                        : path.ends_with(".css")  ? "text/css; charset=utf-8"
                                        : path.ends_with(".svg")  ? "image/svg+xml"
                                        : path.ends_with(".json") ? "application/json"
                                                                  : "text/javascript; charset=utf-8",
                        .body = std::string(file->content)};
  if (folder.empty()) return response;
  auto read = read_user_file(folder + "/" + std::string(path), limits::kHttpBodySizeMax);
  if (!read.ok()) return plain_error(500, read.error());
  response.body = std::move(*read);
  return response;
}

}  // namespace ottla::console
