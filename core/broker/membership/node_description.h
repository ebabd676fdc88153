// What nodes tell each other before they have a link.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/metadata/image.h"

namespace ottla {

// A node as it describes itself to others.
struct PeerNode {
  std::string cluster;  // cluster.id; empty while it belongs to none
  BrokerId id = kNoBroker;
  Incarnation incarnation;
  uint16_t first_version = 1;  // of peer.capnp's protocol
  uint16_t last_version = 1;
  std::vector<std::string> features;
  std::string address;  // "host:port", where it accepts connections; empty: nowhere
  Offset recovery{0};   // as Broker::recovery()
  Uuid founding{};      // as Broker::founding()

  [[nodiscard]] bool is_of_other_cluster(const PeerNode& other) const {
    return cluster != other.cluster || founding != other.founding;
  }

  friend bool operator==(const PeerNode&, const PeerNode&) = default;
};

struct NodeDescription {
  PeerNode node;
  std::map<BrokerId, std::string> others;  // to which it has links, with their addresses
  BrokerId leader = kNoBroker;             // of the metadata quorum. If there is one, the cluster was bootstrapped
};

struct VoterAddress {
  BrokerId id = kNoBroker;  // kNoBroker: not known, because the settings name only the address
  std::string address;      // "host:port"
};

}  // namespace ottla
