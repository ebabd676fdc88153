#include "core/foundation/base/ip_address.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

TEST(IpAddress, has_one_spelling) {
  const std::pair<const char*, const char*> cases[] = {{"10.0.0.255", "10.0.0.255"},
                                                       {"0:0:0:0:0:0:0:1", "::1"},
                                                       {"::", "::"},
                                                       {"FE80:0::", "fe80::"},
                                                       {"::ffff:10.0.0.1", "10.0.0.1"},
                                                       {"::FFFF:a00:1", "10.0.0.1"},
                                                       {"1:0:0:2:0:0:0:03", "1:0:0:2::3"},
                                                       {"1:0:0:2:3:0:0:4", "1::2:3:0:0:4"},
                                                       {"1:2:3::5:6:7:8", "1:2:3:0:5:6:7:8"}};
  for (const auto& [text, canonical] : cases) EXPECT_EQ(canonical_ip_address(text), canonical);
}

TEST(IpAddress, is_neither_a_name_nor_a_network) {
  for (const char* text : {"", "localhost", "1.2.3", "1.2.3.", "1.2.3.4.5", "1.2.3.256", "01.2.3.4", "1.2.3.0/24", ":",
                           ":::", ":1::", "1::2::3", "::1:", "::12345", "::g", "[::1]", "1.2.3.4::", "1:2:3:4:5:6:7",
                           "1:2:3:4::5:6:7:8"}) {
    EXPECT_EQ(canonical_ip_address(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace ottla
