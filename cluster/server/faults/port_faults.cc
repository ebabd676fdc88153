// The ports that clients use: the addresses of the listeners, and outages of the schema registry.
#include <algorithm>
#include <map>

#include "cluster/server/faults/context.h"
#include "cluster/server/node/registry_port.h"

namespace ottla::faults {
namespace {

constexpr const char* kRegistryKey = "the schema registry";

// A node that is down keeps its addresses, as it does in the cluster's bootstrap servers.
struct PortState final : State {
  void on_started(size_t number, Node& node) override { addresses[number] = node.client_addresses(); }

  std::map<size_t, std::vector<Node::ListenerAddress>> addresses;  // by the node's number
};

std::string run_listeners(Context& context, const Arguments&) {
  return context.on_loop([&](LocalNodes&) {
    std::vector<Node::ListenerAddress> listeners;
    for (const auto& [number, addresses] : context.state<PortState>().addresses) {
      for (const Node::ListenerAddress& each : addresses) {
        const auto known = std::ranges::find(listeners, each.name, &Node::ListenerAddress::name);
        if (known == listeners.end()) {
          listeners.push_back(each);
        } else {
          known->address += "," + each.address;
        }
      }
    }
    return to_json(JsonArray(listeners, [](const Node::ListenerAddress& each) {
      return Fields{{"name", each.name}, {"bootstrapServers", each.address}};
    }));
  });
}

void set_registry_outage(const LocalNodes& nodes, RegistryPort::Outage outage) {
  const auto done = nodes.registry()->set_outage(outage);
  if (!done.ok()) throw Error(done.error().code, done.error().text);
}

std::string begin_registry_outage(const Context& context, RegistryPort::Outage outage, const char* state) {
  const auto undo = [](Context& later) {
    later.on_loop([&](const LocalNodes& nodes) {
      // Another thread may have begun the next outage by now.
      if (later.registry().find_key(kRegistryKey) == 0) set_registry_outage(nodes, RegistryPort::Outage::none);
    });
  };
  return context.on_loop([&](LocalNodes& nodes) {
    // A client that asks for the URL during the outage must get the port that works afterwards.
    const auto url = nodes.open_registry();
    if (!url.ok()) throw Error(url.error().code, url.error().text);
    if (url->empty()) {
      throw Error(ErrorCode::invalid_state,
                  "the cluster has no schema registry: ottla.schema.registry.listener is off");
    }
    const Fault fault = context.registry().add({.description = std::string(kRegistryKey) + " is " + state,
                                                .undo = undo,
                                                .key = kRegistryKey,
                                                .affects_only_clients = true});
    set_registry_outage(nodes, outage);
    return to_json(fault);
  });
}

std::string run_stop_registry(Context& context, const Arguments&) {
  return begin_registry_outage(context, RegistryPort::Outage::stopped, "stopped");
}

std::string run_pause_registry(Context& context, const Arguments&) {
  return begin_registry_outage(context, RegistryPort::Outage::paused, "paused");
}

}  // namespace

Subject port_faults() {
  return {
      {
          {"stop_registry", "Closes the schema registry's connections, and refuses new ones.", run_stop_registry},
          {"pause_registry", "Makes the schema registry accept connections, but answer nothing.", run_pause_registry},
          {"listeners", "Shows the bootstrap servers of each client listener.", run_listeners, {}, false},
      },
      make_state<PortState>};
}

}  // namespace ottla::faults
