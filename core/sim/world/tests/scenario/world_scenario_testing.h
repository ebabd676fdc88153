// Runs scenarios on a simulated broker.
#pragma once

#include <map>

#include "core/sim/world/tests/scenario/scenario_testing.h"
#include "core/sim/world/world.h"

namespace ottla::sim {

class WorldScenarioHost final : public ScenarioHost {
 public:
  explicit WorldScenarioHost(World& world) : world_(world) {}

  bool connect(int connection) override;
  bool send(int connection, BytesView bytes) override;
  std::string receive(int connection) override;
  void close(int connection) override;
  bool restart(Restart how) override;

 private:
  World& world_;
  std::map<int, SimConnectionPtr> sockets_;
};

}  // namespace ottla::sim
