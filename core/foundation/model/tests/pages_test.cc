// errors.md and settings.md in docs/reference agree with the tables in the code.
#include <gtest/gtest.h>

#include <cstdlib>
#include "core/foundation/base/tests/generated_page_testing.h"
#include "core/foundation/model/tests/pages_testing.h"

namespace ottla {
namespace {

TEST(Pages, errors_page_is_up_to_date) { expect_current_page("docs/reference/errors.md", render_errors_page()); }
TEST(Pages, settings_page_is_up_to_date) {
  expect_current_page("docs/reference/settings.md",
                      render_settings_page(source_path("core/foundation/model/settings")));
}

}  // namespace
}  // namespace ottla
