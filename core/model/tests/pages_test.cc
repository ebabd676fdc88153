// errors.md and settings.md in docs/reference agree with the tables in the code.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "core/base/tests/environment_testing.h"
#include "core/base/tests/source_path.h"
#include "core/model/tests/pages_testing.h"

namespace ottla {
namespace {

void expect_current(const std::string& name, const std::string& rendered) {
  const std::string path = source_path("docs/reference/") + name;
  if (updates_files()) {
    std::ofstream(path, std::ios::binary) << rendered;
  }
  std::ostringstream committed;
  committed << std::ifstream(path, std::ios::binary).rdbuf();
  EXPECT_TRUE(committed.str() == rendered) << path << " is stale: run `make docs-update`";
}

TEST(Pages, errors_page_is_up_to_date) { expect_current("errors.md", render_errors_page()); }
TEST(Pages, settings_page_is_up_to_date) {
  expect_current("settings.md", render_settings_page(source_path("core/model/settings")));
}

}  // namespace
}  // namespace ottla
