// ERRORS.md and SETTINGS.md agree with the tables in the code.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "core/model/tests/pages_testing.h"

namespace ottla {
namespace {

void expect_current(const std::string& name, const std::string& rendered) {
  const std::string path = std::string(OTTLA_SOURCE_DIR) + "/core/model/" + name;
  if (std::getenv("OTTLA_UPDATE_PAGES") != nullptr) {
    std::ofstream(path, std::ios::binary) << rendered;
  }
  std::ostringstream committed;
  committed << std::ifstream(path, std::ios::binary).rdbuf();
  EXPECT_TRUE(committed.str() == rendered)
      << path << " is not what the table says. To write it anew:\n"
      << "  OTTLA_UPDATE_PAGES=1 build/release/test/core_model_test --gtest_filter='Pages.*'";
}

TEST(Pages, errors_page_is_up_to_date) { expect_current("ERRORS.md", render_errors_page()); }
TEST(Pages, settings_page_is_up_to_date) { expect_current("SETTINGS.md", render_settings_page()); }

}  // namespace
}  // namespace ottla
