// Tests that error_codes.h matches the table of errors, and that the library's functions use the same table.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "capi/ottla.h"
#include "capi/tests/codes_testing.h"
#include "core/foundation/base/tests/environment_testing.h"
#include "core/foundation/base/tests/source_path.h"
#include "core/foundation/model/errors.h"

namespace ottla {
namespace {

TEST(ErrorCodes, in_the_header_are_those_of_the_table) {
  const std::string path = source_path("capi/error_codes.h");
  if (updates_files()) std::ofstream(path, std::ios::binary) << render_error_codes();
  std::ostringstream committed;
  committed << std::ifstream(path, std::ios::binary).rdbuf();
  EXPECT_TRUE(committed.str() == render_error_codes()) << path << " is not what the table says";
}

TEST(ErrorCodes, are_returned_row_by_row) {
  ASSERT_EQ(ottla_code_count(), errors().size());
  for (size_t index = 0; index < errors().size(); ++index) {
    const ErrorInfo& row = errors()[index];
    const int32_t code = ottla_code_at(index);
    EXPECT_EQ(code, static_cast<int32_t>(row.code));
    EXPECT_EQ(ottla_code_name(code), row.name);
    EXPECT_EQ(ottla_code_description(code), row.description);
    EXPECT_EQ(ottla_code_is_retriable(code), is_retriable(row.code)) << row.name;
    EXPECT_EQ(ottla_code_is_fatal(code), is_fatal(row.code)) << row.name;
    EXPECT_EQ(ottla_code_is_abortable(code), is_abortable(row.code)) << row.name;
  }
}

TEST(ErrorCodes, without_a_row_count_as_unknown_server_error) {
  for (const int32_t code : {137, -2, -100, -32768, 32767, 65536, INT32_MIN, INT32_MAX}) {
    EXPECT_STREQ(ottla_code_name(code), "UNKNOWN_SERVER_ERROR") << code;
    EXPECT_FALSE(ottla_code_is_retriable(code)) << code;
  }
  EXPECT_EQ(ottla_code_at(errors().size()), OTTLA_ERROR_UNKNOWN_SERVER_ERROR);
}

}  // namespace
}  // namespace ottla
