// Tests the removal of directories by their owners, and after owners were killed.
#include "cluster/server/embedded/ephemeral_directory.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

#include "core/foundation/os/tests/other_process_testing.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

namespace fs = std::filesystem;

// Sets TMPDIR for one test.
class EphemeralDirectoryTest : public testing::Test {
 protected:
  EphemeralDirectoryTest() { ::setenv("TMPDIR", temporary_.path().c_str(), 1); }
  ~EphemeralDirectoryTest() override { ::unsetenv("TMPDIR"); }

  [[nodiscard]] size_t count() const {
    return static_cast<size_t>(std::distance(fs::directory_iterator(temporary_.path()), fs::directory_iterator()));
  }
  static void write_file(const std::string& path) { std::ofstream(path) << "something"; }

  TemporaryDirectory temporary_;
};

TEST_F(EphemeralDirectoryTest, is_removed_with_its_content_when_its_owner_ends) {
  {
    const auto directory = EphemeralDirectory::make();
    ASSERT_TRUE(directory.ok());
    fs::create_directories(directory->path() + "/node-1/topic-0");
    write_file(directory->path() + "/node-1/topic-0/00.log");
    EXPECT_EQ(count(), 1U);
    const auto mode = fs::status(directory->path()).permissions();
    EXPECT_EQ(mode & (fs::perms::group_all | fs::perms::others_all), fs::perms::none) << "other users cannot read it";
  }
  EXPECT_EQ(count(), 0U);
}

TEST_F(EphemeralDirectoryTest, leftovers_of_a_killed_process_are_removed) {
  OtherProcess other([](const auto& notify) {
    const auto directory = EphemeralDirectory::make();
    write_file(directory->path() + "/left");
    notify();
    ::pause();
    return true;
  });
  ASSERT_TRUE(other.wait_until_ready());
  {
    const auto beside = EphemeralDirectory::make();
  }
  EXPECT_EQ(count(), 1U) << "it is in use";
  other.kill();
  EXPECT_EQ(count(), 1U);
  {
    const auto next = EphemeralDirectory::make();
  }
  EXPECT_EQ(count(), 0U);
}

TEST_F(EphemeralDirectoryTest, removes_only_ephemeral_directories) {
  fs::create_directory(temporary_ / "ottla-cluster-");
  fs::create_directory(temporary_ / "ottla-cluster-abc");
  fs::create_directory(temporary_ / "ottla-cluster-abcdefg");
  fs::create_directory(temporary_ / "somebodys");
  write_file(temporary_ / "ottla-cluster-abcdef");  // a file
  fs::create_directory_symlink(temporary_ / "somebodys", temporary_ / "ottla-cluster-ghijkl");
  write_file(temporary_ / "somebodys/file");
  {
    const auto directory = EphemeralDirectory::make();
  }
  EXPECT_EQ(count(), 6U);
  EXPECT_TRUE(fs::exists(temporary_ / "somebodys/file"));
  fs::create_directory(temporary_ / "ottla-cluster-zyxwvu");
  {
    const auto directory = EphemeralDirectory::make();
  }
  EXPECT_FALSE(fs::exists(temporary_ / "ottla-cluster-zyxwvu")) << "this one was abandoned";
}

TEST_F(EphemeralDirectoryTest, keeps_a_users_directory_with_such_a_name) {
  fs::create_directory(temporary_ / "ottla-cluster-mydata");
  write_file(temporary_ / "ottla-cluster-mydata/.lock");
  {
    const auto directory = EphemeralDirectory::make();
  }
  EXPECT_TRUE(fs::exists(temporary_ / "ottla-cluster-mydata/.lock"));
  write_file(temporary_ / "ottla-cluster-mydata/.ottla-ephemeral");
  {
    const auto directory = EphemeralDirectory::make();
  }
  EXPECT_EQ(count(), 0U) << "with the label file it counts as abandoned";
}

// Several threads create and remove directories at the same time. None loses its own, and nothing is left at the end.
TEST_F(EphemeralDirectoryTest, concurrent_owners_get_different_directories) {
  std::vector<std::thread> threads;
  std::atomic<int> lost = 0;
  for (int i = 0; i < 8; ++i) {
    threads.emplace_back([&] {
      for (int round = 0; round < 50; ++round) {
        const auto directory = EphemeralDirectory::make();
        if (!directory.ok()) {
          ++lost;
          continue;
        }
        write_file(directory->path() + "/mine");
        std::this_thread::yield();
        if (!fs::exists(directory->path() + "/mine")) ++lost;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(lost, 0);
  EXPECT_EQ(count(), 0U);
}

TEST_F(EphemeralDirectoryTest, survives_a_change_of_the_working_directory) {
  const fs::path before = fs::current_path();
  fs::current_path(temporary_.path());
  ::setenv("TMPDIR", ".", 1);
  auto directory = EphemeralDirectory::make();
  fs::current_path(before);
  ASSERT_TRUE(directory.ok());
  EXPECT_TRUE(fs::path(directory->path()).is_absolute());
  EXPECT_TRUE(fs::exists(directory->path()));
  EXPECT_TRUE(directory->remove().ok());
  EXPECT_EQ(count(), 0U);
  EXPECT_TRUE(directory->remove().ok()) << "twice";
}

TEST_F(EphemeralDirectoryTest, errors_name_the_parent_directory) {
  ::setenv("TMPDIR", (temporary_ / "nowhere").c_str(), 1);
  const auto directory = EphemeralDirectory::make();
  ASSERT_FALSE(directory.ok());
  EXPECT_EQ(directory.error().cause, IoError::not_found);
  EXPECT_EQ(directory.error().text, "temporary directory: cannot make directory " + (temporary_ / "nowhere") +
                                        ": no such file or directory (errno 2)");
}

}  // namespace
}  // namespace ottla
