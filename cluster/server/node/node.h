// A node is a broker on an event loop, with its data directories, its listeners and its monitoring port. The program
// runs one node. An embedded cluster can run several on one loop.
//
//   start() -> ready() -> stop() -> stopped(), all while the loop runs
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/server/node/config/endpoints.h"
#include "cluster/transport/net/job_threads.h"
#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/tls.h"
#include "cluster/transport/rpc/links.h"
#include "core/broker/broker.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// Opens the Disk of a data directory, and creates the directory if it is missing.
using OpenDisk = std::function<IoResult<std::unique_ptr<Disk>>(const std::string& directory)>;
IoResult<std::unique_ptr<Disk>> open_posix_disk(const std::string& directory);
// Those of log.dirs, in their order.
Result<std::vector<std::unique_ptr<Disk>>, StartError> open_disks(const SettingValues& node, const OpenDisk& open);
std::vector<Disk*> disk_pointers(const std::vector<std::unique_ptr<Disk>>& disks);

// What nodes that share a process know of their cluster, so that they need not look for each other.
struct SharedCluster {
  std::string id;
  std::vector<BrokerId> voters;  // that bootstrap it together
  Uuid founding{};
};

// How a node came to be part of its cluster. `rejoined`: it belonged to the cluster before it started.
enum class NodeOrigin : uint8_t { bootstrapped, joined, rejoined };

// Where the schema registry of a process listens.
struct RegistryAddress {
  bool is_tls = false;
  bool is_loopback = false;
  std::string host{};  // empty: at all addresses of the machine
  uint16_t port = 0;   // 0: nowhere

  // For the clients of a listener. Empty without a port.
  [[nodiscard]] std::string url(const std::string& advertised_host) const;
};
class AddressBook;
class BrokerHandler;
class CertificateReloader;
class Host;
class JwksFetcher;
class MonitoringPort;
class NetworkThreads;
class PrometheusPage;
class RegistryPort;
struct BoundListener;
struct LockedDirectory;

struct NodeOptions {
  SettingValues* settings = nullptr;  // must have passed check_node_settings
  LogSink* sink = nullptr;
  Entropy* entropy = nullptr;
  JobThreads* threads = nullptr;              // at least two; nodes may share them
  NetworkThreads* network_threads = nullptr;  // null: the loop serves all connections
  OpenDisk open_disk = open_posix_disk;
  size_t nodes_in_process = 1;                  // they share its file descriptors
  bool ephemeral = false;                       // as in BrokerOptions
  const TimeAdvances* time_advances = nullptr;  // only in a test cluster
  const Duration* sync_delay = nullptr;         // only in a test cluster (delayed_syncs.h)
  // A test cluster uses this to put its faults between the node and its bucket.
  std::function<std::unique_ptr<Bucket>(std::unique_ptr<Bucket>)> wrap_bucket = nullptr;
  // To other nodes. Without links no node can join this one, and it joins none.
  Links* links = nullptr;
  const SharedCluster* cluster = nullptr;    // null: the settings name the other nodes
  std::optional<AdminCredentials> admin{};   // makes the cluster secure
  std::string sasl_secret{};                 // as in BrokerOptions
  std::vector<BrokerId> awaited_voters{};    // as in BrokerOptions
  std::optional<Incarnation> incarnation{};  // by which the cluster knows an invited node already
  // Called now and then on another thread: makes a new certificate if that is due. Returns what went wrong.
  std::function<std::string()> renew_certificate = nullptr;
  // Whether the node is a voter of a secure cluster, and still fetches the keys of the CAs.
  std::function<bool()> awaits_ca_keys = nullptr;
  // Cancels the start of a node that still looks for its cluster.
  std::function<bool()> is_cancelled = nullptr;
  // The host names that a secure node puts in its certificate.
  std::vector<std::string> certificate_names{};
  bool is_embedded = false;               // it opens no port for the schema registry until somebody asks
  bool has_default_metrics_port = false;  // without it, only ottla.metrics.listener opens one
  RegistryPort* registry = nullptr;       // LocalNodes makes it
  decltype(BrokerOptions::make_interceptor) make_interceptor = nullptr;
  // In place of `registry`: a node on another thread has the port of the process.
  std::optional<RegistryAddress> registry_elsewhere{};
  // The callback adds the metrics of the parts of the process that belong to no node.
  std::function<void(PrometheusPage&)> write_metrics = nullptr;
  // LocalNodes calls it once for each node, to set the values that only this node has.
  std::function<void(size_t number, SettingValues&)> set_own_settings = nullptr;
};

class Node {
 public:
  // The loop and everything in the options must outlive the node. Blocks while data directories are locked and read. A
  // new node of a multi-node cluster runs the loop until it has found its cluster. The settings name its id and
  // directories then.
  static Result<std::unique_ptr<Node>, StartError> start(Loop& loop, const NodeOptions& options);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Whether the node has the metadata and serves requests.
  [[nodiscard]] bool ready() const { return broker_->ready(); }
  // Whether it has also done its part for the cluster, as /health/ready reports it.
  [[nodiscard]] Readiness readiness() const;
  // Set when the node has failed. Stop it then.
  [[nodiscard]] const std::optional<StartError>& failed() const { return broker_->failed(); }
  // Accepts no more connections, completes requests in progress for at most `drain`, then syncs and checkpoints.
  void stop(Duration drain, Broker::Stop what = Broker::Stop::one_node);
  [[nodiscard]] bool stopped() const { return broker_->stopped(); }

  // A paused node does nothing, like a process after SIGSTOP. It keeps its ports and connections.
  void pause();
  void resume();
  [[nodiscard]] bool paused() const;

  [[nodiscard]] NodeOrigin origin() const { return origin_; }
  // The listeners with their real ports: "PLAINTEXT://127.0.0.1:9092".
  [[nodiscard]] const std::vector<std::string>& listeners() const { return listeners_; }
  // The advertised address of the first listener, as "host:port".
  [[nodiscard]] const std::string& bootstrap() const { return bootstrap_; }
  struct ListenerAddress {
    std::string name;
    std::string address;
  };
  // Returns the advertised address of each client listener.
  [[nodiscard]] const std::vector<ListenerAddress>& client_addresses() const { return client_addresses_; }
  struct ClientListener {
    Endpoint endpoint;
    std::shared_ptr<const TlsServer> tls;  // null: plain text
    std::vector<std::string> host_names;   // by which HTTP clients may call the node
  };
  // Nothing if the node is only a controller.
  [[nodiscard]] const std::optional<ClientListener>& first_client_listener() const { return first_client_listener_; }
  // Where programs of this machine reach that listener, also if its advertised name means nothing here.
  [[nodiscard]] const std::string& local_address() const { return local_address_; }
  // The address at which other nodes connect to this one; empty if it has no links.
  [[nodiscard]] const std::string& peer_address() const { return peer_address_; }
  // The registered address at which a node accepts connections from other nodes; empty if it is not registered.
  [[nodiscard]] std::string address_of(BrokerId node) const;
  // "http://127.0.0.1:9100/metrics"; empty when metrics are not served.
  [[nodiscard]] const std::string& metrics_address() const { return metrics_address_; }
  // Where this node serves the schema registry. It has no port if it does not, or not yet.
  [[nodiscard]] RegistryAddress registry_address() const;
  // Returns the registry's URL for the clients of the first listener, such as "http://127.0.0.1:8081". It is empty if
  // the registry has no port.
  [[nodiscard]] std::string registry_url() const;
  [[nodiscard]] const Broker& broker() const { return *broker_; }
  [[nodiscard]] const Host& host() const { return *host_; }
  [[nodiscard]] CertificateReloader& certificates() { return *certificates_; }
  // Gives the broker the time, calls `step` with it, and asks for a turn. Faults are injected so.
  void change(const std::function<void(Broker&)>& step);
  void audit(const AuditEntry& entry) {
    if (!stopped()) change([&](Broker& broker) { broker.audit(entry); });
  }

 private:
  Node();
  Result<void, StartError> open(Loop& loop, const NodeOptions& options);
  Result<void, StartError> open_monitoring_port(Loop& loop, const NodeOptions& options,
                                                const std::vector<BoundListener>& clients,
                                                const std::vector<BoundListener>& controllers);
  Result<void, StartError> open_remote_storage(const NodeOptions& options, size_t calls_max);
  void use_directory(SettingValues& settings, LockedDirectory own);
  void listen(const SettingValues& settings, std::vector<BoundListener> clients,
              std::vector<BoundListener> controllers);
  void in_broker(const std::function<void()>& step);
  void write_metrics(std::string& text, const NodeOptions& options);

  // Each member may use those above it, and is destroyed before them.
  std::vector<std::unique_ptr<Disk>> disks_;
  // These two are null without ottla.remote.url.
  std::unique_ptr<Bucket> bucket_;
  std::unique_ptr<JobThreads> bucket_threads_;
  std::unique_ptr<Broker> broker_;
  std::unique_ptr<BrokerHandler> handler_;
  std::unique_ptr<Host> host_;
  std::unique_ptr<CertificateReloader> certificates_;
  std::vector<std::unique_ptr<JwksFetcher>> issuers_;
  // The address book has the addresses of the other nodes.
  std::unique_ptr<AddressBook> addresses_;
  std::unique_ptr<MonitoringPort> monitoring_;
  RegistryPort* registry_ = nullptr;  // null: this node does not serve it
  std::vector<std::string> listeners_;
  std::optional<ClientListener> first_client_listener_;
  std::string bootstrap_;
  std::vector<ListenerAddress> client_addresses_;
  std::string local_address_;
  std::string peer_address_;
  std::string metrics_address_;
  NodeOrigin origin_ = NodeOrigin::rejoined;
  mutable std::function<bool()> awaits_ca_keys_;  // null once the node was ready
  const Timestamp started_;
};

}  // namespace ottla
