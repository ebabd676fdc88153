// What a host gives a broker at its start (core/broker/broker.h).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/access/credentials.h"
#include "core/broker/runtime/listener.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/memory_budget.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"
#include "core/storage/remote/layout.h"

namespace ottla {

class Bucket;
class RequestInterceptor;
class RequestPool;
class SchemaParser;
class TimeAdvances;
struct Services;

struct BrokerOptions {
  // The node's settings must be validated already, and must outlive the broker, which writes dynamic changes into them.
  SettingValues* settings = nullptr;
  // There is one disk per data directory, in the order of log.dirs. The disks must outlive the broker.
  std::vector<Disk*> disks;
  // The bucket of ottla.remote.url, or null. It must outlive the broker and its jobs. The host runs the jobs that use it
  // on up to kBucketThreadsMax threads of their own, and cancels them when the broker has stopped.
  Bucket* bucket = nullptr;
  remote::Layout remote_layout{};
  // The listeners are indexed by ListenerId.
  std::vector<BrokerListener> listeners;
  LogSink* sink = nullptr;
  Entropy* entropy = nullptr;
  // An ephemeral broker's directories are deleted when the process ends, so its metadata log does not wait for syncs.
  bool ephemeral = false;
  // The initial voters of the metadata quorum. Without this list, the broker forms a single-node cluster.
  std::optional<std::vector<BrokerId>> voters;
  // If this node bootstraps a cluster alone, these nodes become voters of the metadata quorum once they have joined.
  std::vector<BrokerId> awaited_voters;
  // New data directories get this cluster id, which is set if the nodes have agreed on one.
  std::optional<std::string> cluster_id;
  // New data directories record whether the node joined a running cluster.
  bool joined = false;
  // The host knows the addresses of these other nodes, even if `voters` lists only this node.
  std::vector<BrokerId> known_nodes;
  // New data directories store these ids of the cluster that the node joins (see Broker::recovery() and
  // Broker::founding()).
  Offset recovery{0};
  Uuid founding{};
  // The incarnation identifies this process. The host sets it if it has already told other nodes one.
  std::optional<Incarnation> incarnation;
  // Identifies the machine's current boot. The page cache keeps what a killed process wrote until the machine reboots.
  // If the id is empty, a killed process counts as a power loss.
  std::string boot_id;
  // The cluster becomes secure if an administrator's credentials are given.
  std::optional<AdminCredentials> admin;
  // Seeds the fake SCRAM salts for unknown users. If nodes had different secrets, an attacker could tell that a user is
  // unknown by trying two nodes. If the secret is empty, the broker draws a random one.
  std::string sasl_secret;
  // Links are secure if the host authenticates its peers as nodes of this cluster.
  bool has_secure_links = false;
  // The most bytes of metadata that one message carries to another node. Tests make this small, so that a node may have
  // received only some of the new records.
  size_t metadata_append_size_max = 256 * limits::kKiB;
  // The value of ottla.replication.window.bytes. Tests go below the setting's minimum, so that partitions have to take
  // turns.
  size_t replication_window_size = 4 * limits::kMiB;
  // The most work that each module does per turn (turn_budget.h). Tests make this small, so that work continues in
  // later turns.
  int64_t turn_work_max = kTurnWorkDefault;
  // The most files that the broker keeps open at once, across all data directories and jobs. A value below
  // kFilesOpenMin is raised to that minimum.
  size_t files_open_max = 768;
  MemoryBudget memory;
  // Only a test cluster can advance time. The object must outlive the broker.
  const TimeAdvances* time_advances = nullptr;
  // The schema parser must outlive the broker. If it is null, registry_request() must not be called.
  const SchemaParser* schema_parser = nullptr;
  // Returns the URL at which a client of this listener finds the schema registry. The URL is empty if the registry is
  // off or the client cannot reach it. The call may open the registry's port.
  std::function<std::string(ListenerId, const std::string& client_address)> registry_url = nullptr;
  // Creates the request interceptor (connection/request_interceptor.h). Both arguments outlive the interceptor.
  std::function<std::shared_ptr<RequestInterceptor>(Services&, RequestPool&)> make_interceptor = nullptr;
};

}  // namespace ottla
