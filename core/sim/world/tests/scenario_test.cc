// Runs every scenario file on a simulated broker. The tests of cluster/server/node run the same files over sockets.
#include "core/sim/world/tests/scenario/scenario_testing.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/foundation/base/tests/source_path.h"
#include "core/sim/world/tests/scenario/world_scenario_testing.h"

namespace ottla::sim {
namespace {

std::vector<std::filesystem::path> scenario_files() {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(source_path("core/sim/world/tests/testdata"))) {
    if (entry.path().extension() == ".scenario") files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

ScenarioResult run(std::string_view text, uint64_t seed) {
  World world(seed);
  EXPECT_TRUE(world.machine().start()) << world.machine().start_error();
  WorldScenarioHost host(world);
  return run_scenario(text, host);
}

class ScenarioFile : public testing::TestWithParam<std::filesystem::path> {};

// With OTTLA_UPDATE set, the test writes the files instead. Look at what has changed then.
TEST_P(ScenarioFile, gives_the_responses_of_the_file_for_every_seed) {
  std::ostringstream text;
  text << std::ifstream(GetParam()).rdbuf();
  std::string responses;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    const ScenarioResult result = run(text.str(), seed);
    ASSERT_EQ(result.error, "") << result.transcript;
    if (updates_files()) {
      std::ofstream(GetParam()) << result.transcript;
      GTEST_SKIP() << "written anew";
    }
    ASSERT_EQ(result.transcript, text.str()) << "seed " << seed;
    if (seed == 1) responses = result.responses;
    ASSERT_EQ(result.responses, responses) << "seed " << seed;
  }
  EXPECT_FALSE(responses.empty());
}

INSTANTIATE_TEST_SUITE_P(All, ScenarioFile, testing::ValuesIn(scenario_files()), [](const auto& file) {
  std::string name = file.param.stem().string();
  std::replace_if(
      name.begin(), name.end(), [](char c) { return std::isalnum(static_cast<unsigned char>(c)) == 0; }, '_');
  return name;
});

}  // namespace
}  // namespace ottla::sim
