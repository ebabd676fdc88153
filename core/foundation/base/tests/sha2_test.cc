#include "core/foundation/base/sha2.h"

#include <gtest/gtest.h>

#include <string>

#include "core/foundation/base/hex.h"

namespace ottla {
namespace {

std::string text(const Digest& digest) { return hex_encode(digest.view()); }

// Texts of the letter a, around the sizes at which one more block begins.
TEST(Sha2, gives_the_known_digests) {
  struct Row {
    size_t size;
    const char* sha256;
    const char* sha512;
  };
  constexpr Row kRows[] = {
      {0, "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
       "cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a8"
       "1a538327af927da3e"},
      {3, "9834876dcfb05cb167a5c24953eba58c4ac89b1adf57f28f2f9d09af107ee8f0",
       "d6f644b19812e97b5d871658d6d3400ecd4787faeb9b8990c1e7608288664be77257104a58d033bcf1a0e0945ff06468ebe53e2dff36e24"
       "8424c7273117dac09"},
      {55, "9f4390f8d30c2dd92ec9f095b65e2b9ae9b0a925a5258e241c9f1e910f734318",
       "b0220c772cbf6c1822e2cb38a437d0e1d58772417a4bbb21c961364f8b6143e05aa6316dca8d1d7b19e16448419076395f6086cb55101fb"
       "d6d5497b148e1745f"},
      {56, "b35439a4ac6f0948b6d6f9e3c6af0f5f590ce20f1bde7090ef7970686ec6738a",
       "962b64aae357d2a4fee3ded8b539bdc9d325081822b0bfc55583133aab44f18bafe11d72a7ae16c79ce2ba620ae2242d5144809161945f1"
       "367f41b3972e26e04"},
      {63, "7d3e74a05d7db15bce4ad9ec0658ea98e3f06eeecf16b4c6fff2da457ddc2f34",
       "c1b0f5c6d3b03dfe4a2602e67242f54e344090b66e01100a469b129f583f016c7e27dddeaa438393dcc7ec54b0b57c9ba7af007f9b56db5"
       "f6fb677d972a31362"},
      {64, "ffe054fe7ae0cb6dc65c3af9b61d5209f439851db43d0ba5997337df154668eb",
       "01d35c10c6c38c2dcf48f7eebb3235fb5ad74a65ec4cd016e2354c637a8fb49b695ef3c1d6f7ae4cd74d78cc9c9bcac9d4f23a73019998a"
       "7f73038a5c9b2dbde"},
      {111, "6374f73208854473827f6f6a3f43b1f53eaa3b82c21c1a6d69a2110b2a79baad",
       "fa9121c7b32b9e01733d034cfc78cbf67f926c7ed83e82200ef86818196921760b4beff48404df811b953828274461673c68d04e297b0eb"
       "7b2b4d60fc6b566a2"},
      {112, "f54353008a2553262ecdc4a34749563ba0950e8b0fc8652780b0a614b99683c1",
       "c01d080efd492776a1c43bd23dd99d0a2e626d481e16782e75d54c2503b5dc32bd05f0f1ba33e568b88fd2d970929b719ecbb152f58f130"
       "a407c8830604b70ca"},
      {119, "31eba51c313a5c08226adf18d4a359cfdfd8d2e816b13f4af952f7ea6584dcfb",
       "130396a75cb483f2eee8c56d8a668bb3d2641f5243212c0bee2bd33da096ad9eb8179fe18f9eaacf76e09fae9de4c3f14ba13341e345be0"
       "5bf76c182cc3468cb"},
      {128, "6836cf13bac400e9105071cd6af47084dfacad4e5e302c94bfed24e013afb73e",
       "b73d1929aa615934e61a871596b3f3b33359f42b8175602e89f7e06e5f658a243667807ed300314b95cacdd579f3e33abdfbe351909519a"
       "846d465c59582f321"},
      {1000, "41edece42d63e8d9bf515a9ba6932e1c20cbc9f5a5d134645adb5db1b9737ea3",
       "67ba5535a46e3f86dbfbed8cbbaf0125c76ed549ff8b0b9e03e0c88cf90fa634fa7b12b47d77b694de488ace8d9a65967dc96df599727d3"
       "292a8d9d447709c97"},
  };
  for (const Row& row : kRows) {
    const std::string letters(row.size, 'a');
    EXPECT_EQ(text(sha2(Sha2::sha256, BytesView::of(letters))), row.sha256) << row.size;
    EXPECT_EQ(text(sha2(Sha2::sha512, BytesView::of(letters))), row.sha512) << row.size;
  }
}

TEST(Sha2, authenticates_texts_with_short_and_long_keys) {
  const std::string words = "what do ya want for nothing?";
  EXPECT_EQ(text(hmac(Sha2::sha256, BytesView::of("Jefe"), BytesView::of(words))),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
  EXPECT_EQ(text(hmac(Sha2::sha512, BytesView::of(std::string(200, 'k')), BytesView::of(words))),
            "eebf5aa85776a2e413a2377ebaca38b196315b356f17f266586a7cfc00aa891bc317b53e5bf89ce76c8e8f567a77ea7f0cf5ee5904"
            "85db606197338b7d1745b6");
}

TEST(Sha2, stretches_passwords) {
  EXPECT_EQ(text(pbkdf2(Sha2::sha256, BytesView::of("password"), BytesView::of("salt"), 4096)),
            "c5e478d59288c841aa530db6845c4c8d962893a001ce4e11a4963873aa98134a");
  EXPECT_EQ(text(pbkdf2(Sha2::sha512, BytesView::of("password"), BytesView::of("salt"), 1000)),
            "afe6c5530785b6cc6b1c6453384731bd5ee432ee549fd42fb6695779ad8a1c5bf59de69c48f774efc4007d5298f9033c0241d5ab69"
            "305e7b64eceeb8d834cfec");
}

TEST(Sha2, compares_secrets) {
  EXPECT_TRUE(constant_time_equal(BytesView::of("abc"), BytesView::of("abc")));
  EXPECT_FALSE(constant_time_equal(BytesView::of("abc"), BytesView::of("abd")));
  EXPECT_FALSE(constant_time_equal(BytesView::of("abc"), BytesView::of("ab")));
}

}  // namespace
}  // namespace ottla
