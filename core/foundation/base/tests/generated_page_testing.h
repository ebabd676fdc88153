// For pages that are generated from the code, and committed.
#pragma once

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>
#include <string>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/foundation/base/tests/source_path.h"

namespace ottla {

// `make docs-update` rewrites the page instead.
inline void expect_current_page(const std::string& name, const std::string& rendered) {
  const std::string path = source_path(name);
  if (updates_files()) std::ofstream(path, std::ios::binary) << rendered;
  std::ostringstream committed;
  committed << std::ifstream(path, std::ios::binary).rdbuf();
  EXPECT_TRUE(committed.str() == rendered) << name << " is stale: run `make docs-update`";
}

}  // namespace ottla
