// A simulated machine with one broker on it. It is a host, as cluster/server/node is: it gives the broker time, bytes and
// finished jobs, and carries out the broker's effects. Its disks, its network and its threads are simulated from the
// seed.
//
//   SimMachine machine(clock, seed, options);
//   machine.start();                 // the process starts
//   machine.cut_power();             // memory is lost, and some of what was not synced
//   machine.kill();                  // kill -9: memory is lost, the disk's cache is not
//   machine.stop();                  // SIGTERM: drains and checkpoints, then the process ends
//
// The broker gets a turn some time after something has happened, and then gets all that has happened by then. Bytes
// that were in flight when the process ended may still arrive, as on a real network.
//
// By default a machine has all the threads and descriptors that its broker wants, and syncs are free. The options can
// limit that. A turn takes no virtual time, but its work is counted (take_load()).
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/broker/broker.h"
#include "core/broker/cluster_search.h"
#include "core/sim/disk_image.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/sim_bucket.h"
#include "core/sim/sim_disk.h"
#include "core/sim/sim_jobs.h"
#include "core/sim/sim_log.h"
#include "core/sim/trace_hash.h"
#include "core/sim/world/machine/sim_links.h"
#include "core/sim/world/machine/sim_pipe.h"

namespace ottla::sim {

// The length of a pause that only resume() ends.
inline constexpr Duration kUntilResumed = Duration::from_s(int64_t{100} * 365 * 24 * 3600);
inline std::string pause_text(Duration duration) {
  return duration == kUntilResumed ? "until it is resumed" : "for " + std::to_string(duration.ms()) + " ms";
}

// A connection between a client and a broker. It exists until both sides have released it.
struct SimConnection {
  SimConnection(SimClock& clock, Prng& prng, const SimPipe::Options& options)
      : to_broker(clock, prng.next(), options), to_client(clock, prng.next(), options) {}
  SimPipe to_broker;  // to the broker
  SimPipe to_client;  // to the client
  bool lost = false;  // neither side gets anything any more
};
using SimConnectionPtr = std::shared_ptr<SimConnection>;

using NodeSettings = std::map<std::string, std::string>;

class SimMachine {
 public:
  struct Options {
    NodeSettings settings{};  // in addition to those that start() sets
    SimDiskOptions disk{};
    size_t disk_count = 1;  // data directories, each on a disk of its own; the metadata log is on the first
    std::string host = "sim";
    uint16_t port = 9092;
    BrokerId node{1};
    std::string roles = "broker,controller";
    std::optional<std::vector<BrokerId>> voters{};  // as in BrokerOptions
    size_t metadata_append_size_max = BrokerOptions().metadata_append_size_max;
    size_t replication_window_size = BrokerOptions().replication_window_size;
    int64_t turn_work_max = BrokerOptions().turn_work_max;
    size_t files_open_max = BrokerOptions().files_open_max;
    size_t descriptors_max = kUnlimited;  // files that the process can open, on all disks together: its `ulimit -n`
    size_t thread_count = kUnlimited;     // for jobs
    // How long the sync of a file or a directory takes. That of a whole disk takes four times as long, and a sixteenth
    // more for each dirty file.
    Duration sync_price{};
    Duration clock_ahead{};  // by how much its monotonic clock differs from the world's
    // The time between an event and the broker's next turn.
    Duration turn_delay_min = Duration::from_us(1);
    Duration turn_delay_max = Duration::from_us(50);
    const SimTrace* trace = nullptr;  // outlives the machine
    decltype(BrokerOptions::make_interceptor) make_interceptor = nullptr;
    // The bucket for tiered topics must outlive the machine. Without one the node has no ottla.remote.url.
    SimBucket* bucket = nullptr;
    remote::Layout remote_layout{};
    MemoryBudget memory{};
  };

  // What a call to a disk adds to the work of a turn, in the units of turn_budget.h. A sync also adds its price.
  static constexpr int64_t kDiskCallWork = 10;
  struct Load {
    int64_t longest_turn = 0;         // Broker::turn_work(), and the broker's calls to its disks
    uint64_t refused_open_count = 0;  // because of descriptors_max
  };

  // `links` lead to other machines, and outlive this one; null if it is alone.
  SimMachine(SimClock& clock, uint64_t seed, Options options, SimLinks* links = nullptr);
  ~SimMachine();
  SimMachine(const SimMachine&) = delete;
  SimMachine& operator=(const SimMachine&) = delete;

  // Returns false if the broker could not start; start_error() says why.
  bool start();
  void kill();
  void cut_power();
  // Cuts the power after `change_count` more changes on one disk. on_power_lost is then called, from an event of its
  // own. Until then the broker may still use the other disks, but nothing that it sends leaves the machine.
  void cut_power_after(uint64_t change_count, size_t disk = 0);
  std::function<void()> on_power_lost;
  void replace_disks();  // by empty ones; the power is cut
  // Like replace_disks(), but the new disks have the files of these copies.
  void restore_disks(const std::vector<DiskImage>& copies);
  // running() becomes false when it is done.
  void stop(Duration drain, Broker::Stop what = Broker::Stop::one_node);
  void pause(Duration duration);  // the process is stopped and continued; what comes in meanwhile waits
  void resume();                  // before the time is up
  // These two last beyond a restart. A slow process reacts to everything up to `delay` later; 0 ends that.
  void set_slow(Duration delay);
  void set_disks_full(bool are_full);  // as in Broker
  // For `duration`, each sync of a job takes `delay` longer. If that is `duration` too, the disks hang.
  void slow_down_syncs(Duration delay, Duration duration);
  // The next start takes the node's id, its cluster and the voters from here, and not from the options.
  void set_cluster(FoundCluster found);
  // Returns the settings of the running process.
  [[nodiscard]] const SettingValues& settings() const { return *settings_; }
  // Writes into the node's settings file, which is read at the next start.
  void write_setting(const std::string& name, const std::string& value) { options_.settings[name] = value; }

  [[nodiscard]] bool running() const { return broker_ != nullptr; }
  [[nodiscard]] bool has_power() const { return has_power_; }
  [[nodiscard]] bool is_slow() const { return slow_by_ > Duration(); }
  [[nodiscard]] Duration slow_by() const { return slow_by_; }
  [[nodiscard]] bool has_full_disks() const { return has_full_disks_; }
  [[nodiscard]] bool stopping() const { return stopping_; }
  [[nodiscard]] bool ready() const { return broker_ != nullptr && broker_->ready(); }
  // No job runs, no turn is due, and all output is sent.
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] const std::string& start_error() const { return start_error_; }
  Broker& broker() { return *broker_; }
  SimDisk& disk(size_t index = 0) { return *disks_[index]; }
  [[nodiscard]] size_t disk_count() const { return disks_.size(); }
  std::vector<DiskImage> copy_disks();
  SimLog& log() { return log_; }
  SimJobs& jobs() { return jobs_; }
  // The jobs that wait for the bucket have threads of their own.
  SimJobs& bucket_jobs() { return bucket_jobs_; }
  SimWallClock& wall_clock() { return wall_; }
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] uint64_t turn_count() const { return turns_; }
  [[nodiscard]] uint64_t trace_hash() const;
  Load take_load() { return std::exchange(load_, {}); }  // since the last call

  // A client connects. Returns false if the broker does not listen.
  bool accept(const SimConnectionPtr& socket, const Principal& principal = Principal::anonymous());
  // Ends the connections that still have to send a slice of a file. Returns whether there were any.
  bool drop_connections_with_slices();
  // The broker runs, and gets the request in its next turn. Without a response, its process has ended.
  using HttpCallback = std::function<void(const std::optional<HttpResponse>&)>;
  void registry_request(HttpRequest request, HttpCallback callback);
  // Queues an event from another node. The broker gets it in its next turn.
  void notify(std::function<void(Broker&)> event);
  std::function<void()> on_stopped;  // the process has ended after stop()
  std::function<void()> before_turn;
  std::function<void()> on_turn;  // after each turn, while the broker runs
  // If this is set, the machine checks its broker whenever that has rested for a moment. Without new input, and before
  // any timeout, there must be nothing left to do (Broker::wake_everything()). Otherwise this is called with what was.
  std::function<void(const std::string&)> on_missed_wakeup;

 private:
  struct Connection {
    SimConnectionPtr socket;
    std::deque<Output> outputs;
    size_t unreported_size = 0;  // bytes sent since the last turn
    bool reading = true;
    bool closing = false;
  };

  void trace(std::string_view what) const {
    if (options_.trace != nullptr) options_.trace->record(options_.node, what);
  }
  std::unique_ptr<SimDisk> make_disk();
  [[nodiscard]] bool may_open_file();
  // These functions return the simulated cost of all syncs so far, and of all disk calls so far.
  [[nodiscard]] Duration sync_time() const;
  [[nodiscard]] int64_t disk_work() const;
  void on_job_ended(JobId id, JobResult result);
  void wake();
  void reschedule_turn();
  void turn();
  void run_broker();
  void check_at_rest(Instant at, Timestamp wall);
  [[nodiscard]] std::string describe_effects() const;
  void deliver_bytes();
  void take_effects();
  void flush(Connection& connection);
  void remove_connection(ConnectionId id);
  void end_process();
  [[nodiscard]] Instant now() const { return clock_.now() + options_.clock_ahead; }  // as the broker sees it
  [[nodiscard]] bool detect_power_loss();

  SimClock& clock_;
  SimLinks* links_;
  Prng prng_;
  Options options_;
  std::optional<FoundCluster> cluster_;
  SimWallClock wall_;
  std::vector<std::unique_ptr<SimDisk>> disks_;
  SimLog log_;
  SeededEntropy entropy_;
  std::unique_ptr<SettingValues> settings_;
  SimJobs jobs_;
  SimJobs bucket_jobs_;
  std::unique_ptr<Broker> broker_;
  Effects effects_;
  std::map<ConnectionId, Connection> connections_;
  std::map<HttpCallId, HttpCallback> http_calls_;
  std::vector<std::function<void(Broker&)>> events_;
  std::vector<std::pair<JobId, JobResult>> completed_;
  // This maps our ids to the broker's. Each pool of threads counts by itself, so the key has Job::uses_bucket().
  std::map<std::pair<bool, JobId>, JobId> job_ids_;
  std::optional<EventId> turn_event_;
  EventId timer_{};
  EventId rest_check_{};
  uint64_t next_connection_ = 1;
  uint64_t next_http_call_ = 1;
  uint64_t turns_ = 0;
  uint64_t boots_ = 1;
  Instant paused_until_;
  Duration slow_by_;
  Load load_;
  bool is_in_broker_ = false;
  bool has_power_ = true;
  bool has_full_disks_ = false;
  bool stopping_ = false;
  bool power_loss_reported_ = false;
  std::string start_error_;
  TraceHash hash_;
};

}  // namespace ottla::sim
