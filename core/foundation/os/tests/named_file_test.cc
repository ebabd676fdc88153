#include "core/foundation/os/named_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>
#include <thread>

#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

TEST(NamedFile, is_read_whole_unless_it_is_too_large) {
  const TemporaryDirectory directory;
  const std::string path = directory / "file";
  const std::string text(100'000, 'x');
  std::ofstream(path) << text;
  EXPECT_EQ(read_user_file(path, text.size()).value(), text);
  EXPECT_EQ(read_user_file(path, 64 * 1024).error(), path + " has more than 64 KiB, so it cannot be the right file");
  EXPECT_NE(read_user_file("/dev/zero", 1024).error().find("more than 1 KiB"), std::string::npos);
}

TEST(NamedFile, may_be_a_pipe) {
  const TemporaryDirectory directory;
  const std::string path = directory / "pipe";
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  std::thread writer([&] { std::ofstream(path) << "a=1\n"; });
  const auto text = read_user_file(path, 1024);
  writer.join();
  EXPECT_EQ(text.value(), "a=1\n");
}

TEST(NamedFile, that_cannot_be_read_is_named_with_the_reason) {
  EXPECT_EQ(read_user_file("/no/such/file", 1024).error(), "cannot read /no/such/file: No such file or directory");
  EXPECT_EQ(read_user_file("/", 1024).error(), "cannot read /: Is a directory");
}

}  // namespace
}  // namespace ottla
