#include "cluster/transport/bucket/aws.h"

#include <gtest/gtest.h>

#include "cluster/transport/bucket/md5.h"
#include "core/foundation/base/hex.h"

namespace ottla {
namespace {

std::string signature_of(HttpRequest request, const std::string& host, const std::string& service,
                         const std::string& secret) {
  const std::string empty_hash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
  if (service == "s3")
    request.headers.insert(request.headers.end(),
                           {{"x-amz-date", "20130524T000000Z"}, {"x-amz-content-sha256", empty_hash}});
  const std::string authorization = sign_v4(request, host, empty_hash, {"us-east-1", service}, {"KEY", secret});
  return authorization.substr(authorization.rfind('=') + 1);
}

// The examples of S3's API reference, and `get-vanilla` of AWS's test suite for Signature Version 4.
TEST(SigV4, gives_the_signatures_that_aws_publishes) {
  const std::string secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
  const std::string host = "examplebucket.s3.amazonaws.com";
  EXPECT_EQ(signature_of({"GET", "/test.txt", {{"range", "bytes=0-9"}}}, host, "s3", secret),
            "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_EQ(signature_of({"GET", "/?max-keys=2&prefix=J"}, host, "s3", secret),
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
  EXPECT_EQ(signature_of({"GET", "/", {{"x-amz-date", "20150830T123600Z"}}}, "example.amazonaws.com", "service",
                         "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"),
            "5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31");
}

// The first and the last are from RFC 1321. The others lie on both sides of the size at which the padding needs a block.
TEST(Md5, gives_the_digests_of_the_reference) {
  const auto digest_of = [](const std::string& text) {
    const std::array<uint8_t, 16> digest = md5(BytesView::of(text));
    return hex_encode(BytesView(digest));
  };
  EXPECT_EQ(digest_of(""), "d41d8cd98f00b204e9800998ecf8427e");
  EXPECT_EQ(digest_of(std::string(55, 'a')), "ef1772b6dff9a122358552954ad0df65");
  EXPECT_EQ(digest_of(std::string(56, 'a')), "3b0c8ac703f828b04c6c197006d17218");
  EXPECT_EQ(digest_of(std::string(64, 'a')), "014842d480b571495a4a0363793f7367");
  EXPECT_EQ(digest_of("12345678901234567890123456789012345678901234567890123456789012345678901234567890"),
            "57edf4a22be3c955ac49da2e2107b67a");
}

}  // namespace
}  // namespace ottla
