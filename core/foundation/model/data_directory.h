// Names in data directories that several modules know.
#pragma once

#include <string_view>

namespace ottla {

// A secure node keeps its certificates here (cluster/server/node/security/security_setup.h). They are there before the
// directory has anything else.
inline constexpr std::string_view kSecretsDirectoryName = "ottla.secure";

// The entries that a data directory may have before it is formatted. The last four are those of macOS.
constexpr bool is_allowed_before_format(std::string_view name) {
  return name == ".lock" || name == "lost+found" || name == kSecretsDirectoryName || name == ".DS_Store" ||
         name == ".fseventsd" || name == ".Spotlight-V100" || name == ".Trashes";
}

}  // namespace ottla
