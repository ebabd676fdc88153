// A broker on a simulated disk, with a host that does everything at once. Tests that need a network, delays and random
// crashes use core/sim/world instead.
//
//   BrokerHost host;                                     // started, ready
//   host.create_topic("t", 1);
//   const ConnectionId client = host.connect();
//   const auto& response = host.call<wire::ProduceResponse>(client, request, 9);
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/broker/broker.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/sim_disk.h"
#include "core/sim/sim_log.h"

namespace ottla {

inline int16_t code(ErrorCode error) { return static_cast<int16_t>(error); }

class BrokerHost {
 public:
  using Settings = std::map<std::string, std::string>;

  // Uses the simulated disk, or `disk`, which outlives this object. With `voters` the broker is part of a multi-node
  // cluster.
  explicit BrokerHost(Settings settings = {}, uint64_t seed = 1, Disk* disk = nullptr,
                      std::optional<std::vector<BrokerId>> voters = std::nullopt);
  ~BrokerHost();

  // --- Lifecycle
  void start();      // until ready
  void stop();       // cleanly
  void cut_power();  // the broker is gone, and everything that was not synced may be lost

  // The next six members take effect at the next start. An admin makes the cluster secure.
  std::optional<AdminCredentials> admin;
  int64_t turn_work_max = kTurnWorkDefault;
  MemoryBudget memory;
  Bucket* bucket = nullptr;
  remote::Layout remote_layout;
  std::function<void(BrokerListener&)> change_sasl_listener;

  [[nodiscard]] bool running() const { return broker_ != nullptr; }
  Broker& broker() { return *broker_; }
  sim::SimDisk& disk() { return disk_; }
  sim::SimLog& log() { return log_; }

  // --- Turns
  void turn();                               // one
  void settle();                             // until nothing happens any more
  void pass(Duration time);                  // in many ticks, and settles
  void jump_clock(Duration time);            // in a single tick, as after a long sleep
  bool jobs_run = true;                      // otherwise they wait for run_jobs()
  void run_jobs(std::string_view but = {});  // all of them except those with that name
  [[nodiscard]] size_t job_count() const { return jobs_.size(); }
  [[nodiscard]] Instant now() const { return now_; }
  [[nodiscard]] Timestamp wall() const { return wall_; }

  // --- Clients
  static constexpr ListenerId kSaslListener{1};  // requires SASL authentication
  std::string client_address = "127.0.0.1";      // of the next connections
  std::string client_id = "test";                // of the next requests
  ConnectionId connect(ListenerId listener = ListenerId(0), const Principal& principal = Principal::anonymous());
  void disconnect(ConnectionId id);  // and forgets it
  [[nodiscard]] bool closed(ConnectionId id) const;
  void send_bytes(ConnectionId id, BytesView bytes);
  // Sends any bytes, as many in each turn as the broker takes, until all are sent or the connection is closed.
  void send_raw(ConnectionId id, BytesView bytes);
  // The bytes that came and were not read by receive().
  [[nodiscard]] const std::string& received(ConnectionId id) const { return clients_.at(id).received; }
  // Offers a frame and waits for a response or the end of the connection, for at most `timeout` of the broker's time.
  // Returns whether there was a response, and drops it.
  bool exchange(ConnectionId id, BytesView frame, Duration timeout);
  // Each connection counts its correlation ids from 1.
  template <wire::WireMessage M>
  void send(ConnectionId id, const M& request, wire::Version version) {
    send_request(id, wire::message_of<M>(), &request, version);
  }
  // Whether the whole frame of the next response has come.
  [[nodiscard]] bool has_response(ConnectionId id) const;
  // The next response, decoded. Valid as long as this object.
  template <wire::WireMessage M>
  const M& receive(ConnectionId id) {
    return *static_cast<const M*>(receive_response(id, wire::message_of<M>()));
  }
  template <wire::WireMessage R, wire::WireMessage M>
  const R& call(ConnectionId id, const M& request, wire::Version version) {
    send(id, request, version);
    settle();
    return receive<R>(id);
  }
  bool keep_unsent = false;  // clients read nothing, so no output counts as sent
  // How many bytes were sent as slices of files so far.
  [[nodiscard]] size_t sliced_bytes() const { return sliced_; }

  std::vector<PeerEnvelope> messages;  // to other nodes, until the test takes them
  std::map<HttpCallId, HttpResponse> http_responses;
  std::function<void()> on_start;     // before the broker's first turn
  std::function<void()> on_response;  // to an HTTP request

  // --- Short forms
  void create_topic(std::string_view name, int32_t partitions, const Settings& configs = {});
  void delete_topic(std::string_view name);
  TopicId topic_id(std::string_view name) { return broker_->image()->find_topic(name)->id; }

 private:
  struct Client {
    std::string received;
    std::deque<std::pair<wire::RequestHeader, int32_t>> requests;  // requests without a response
    int32_t last_correlation = 0;
    bool closed = false;
  };
  struct Kept {
    std::string frame;
    wire::Arena arena;
  };

  void send_request(ConnectionId id, const wire::Message& message, const void* request, wire::Version version);
  const void* receive_response(ConnectionId id, const wire::Message& message);
  bool take_effects();

  Settings settings_text_;
  sim::SimDisk disk_;
  Disk* other_disk_;
  std::optional<std::vector<BrokerId>> voters_;
  sim::SimLog log_;
  sim::SeededEntropy entropy_;
  std::unique_ptr<SettingValues> settings_;
  std::unique_ptr<Broker> broker_;
  Effects effects_;
  std::deque<std::pair<JobId, std::unique_ptr<Job>>> jobs_;
  std::map<ConnectionId, Client> clients_;
  std::deque<Kept> kept_;
  uint64_t next_connection_ = 1;
  size_t sliced_ = 0;
  Instant now_ = Instant::from_ns(1'000'000'000);
  Timestamp wall_ = Timestamp::from_ms(1'700'000'000'000);
};

// --- Records

struct TestBatch {
  int count = 1;
  std::string value = "value";
  CompressionType compression = CompressionType::none;
  ProducerId producer = kNoProducer;
  ProducerEpoch epoch{0};
  int32_t sequence = 0;
  Timestamp timestamp = Timestamp::from_ms(1'700'000'000'000);
  bool keys = true;
  int keyless_every = 0;  // every so many records, from the first on, one has no key; 0: none
  bool transactional = false;
};
std::string make_batch(const TestBatch& what = {});

// A Produce request for one partition. Owns its bytes.
struct SinglePartitionProduce {
  SinglePartitionProduce(std::string topic, int32_t partition, std::string batch, int16_t acks = -1, TopicId id = {});
  wire::ProduceRequest request;

  std::string name, records;
  std::vector<wire::ProduceRequest::Partition> partitions;
  std::vector<wire::ProduceRequest::Topic> topics;
};
const wire::ProduceResponse::Partition& only(const wire::ProduceResponse& response);

// A Fetch request for one partition.
struct SinglePartitionFetch {
  SinglePartitionFetch(std::string topic, int32_t partition, int64_t offset, TopicId id = {});
  wire::FetchRequest request;

  std::string name;
  std::vector<wire::FetchRequest::Partition> partitions;
  std::vector<wire::FetchRequest::Topic> topics;
};
const wire::FetchResponse::Partition& only(const wire::FetchResponse& response);
// The offsets and values of the records that were fetched.
std::vector<std::pair<int64_t, std::string>> records_of(const wire::FetchResponse::Partition& partition);

}  // namespace ottla
