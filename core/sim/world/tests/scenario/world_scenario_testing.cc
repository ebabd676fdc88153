#include "core/sim/world/tests/scenario/world_scenario_testing.h"

namespace ottla::sim {

namespace {

constexpr Duration kScenarioTimeout = Duration::from_s(60);

}  // namespace

bool WorldScenarioHost::connect(int connection) {
  SimConnectionPtr socket = world_.connect(world_.addresses().front());
  if (socket == nullptr) return false;
  sockets_[connection] = std::move(socket);
  return true;
}

bool WorldScenarioHost::send(int connection, BytesView bytes) {
  const SimConnectionPtr socket = sockets_.at(connection);
  while (!bytes.empty()) {
    const size_t size = socket->to_broker.write(bytes);
    bytes = bytes.from(size);
    if (bytes.empty()) break;
    if (!world_.run_until([&] { return socket->to_broker.free_space() > 0 || socket->to_client.at_end(); },
                          kScenarioTimeout))
      return false;
    if (socket->to_broker.free_space() == 0) return false;
  }
  return true;
}

std::string WorldScenarioHost::receive(int connection) {
  const SimConnectionPtr socket = sockets_.at(connection);
  world_.run_until([&] { return !socket->to_client.readable().empty() || socket->to_client.at_end(); },
                   kScenarioTimeout);
  std::string bytes(socket->to_client.readable().text());
  socket->to_client.consume(bytes.size());
  return bytes;
}

void WorldScenarioHost::close(int connection) {
  const auto found = sockets_.find(connection);
  if (found == sockets_.end()) return;
  found->second->to_broker.end();
  sockets_.erase(found);
}

bool WorldScenarioHost::restart(Restart how) {
  sockets_.clear();
  SimMachine& machine = world_.machine();
  if (how == Restart::kill) {
    machine.kill();
  } else {
    machine.stop(Duration::from_s(5));
    world_.run_until([&] { return !machine.running(); }, kScenarioTimeout);
  }
  return !machine.running() && machine.start();
}

}  // namespace ottla::sim
