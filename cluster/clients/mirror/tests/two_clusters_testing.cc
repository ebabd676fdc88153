#include "cluster/clients/mirror/tests/two_clusters_testing.h"

#include "core/client/consumer/fetcher.h"

namespace ottla::mirror {
namespace {

constexpr Duration kStep = Duration::from_ms(1);
constexpr Duration kPatience = Duration::from_s(120);

sim::WorldOptions world_options(size_t machine_count) {
  sim::WorldOptions options{.machine_count = machine_count};
  const std::string replicas = std::to_string(machine_count);
  options.machine.settings = {{"default.replication.factor", replicas},
                              {"min.insync.replicas", machine_count == 1 ? "1" : "2"},
                              {"log.cleaner.backoff.ms", "500"},
                              {"log.retention.check.interval.ms", "10000"},
                              {"log.initial.task.delay.ms", "0"},
                              {"log.message.timestamp.after.max.ms", "31536000000"},
                              {"offsets.topic.num.partitions", "1"},
                              {"offsets.topic.replication.factor", replicas},
                              {"transaction.state.log.num.partitions", "1"},
                              {"transaction.state.log.min.isr", "1"},
                              {"transaction.state.log.replication.factor", replicas}};
  return options;
}

}  // namespace

// --- The bucket

BucketResult<> SimBucket::change(const std::function<void()>& apply) {
  if (!prng_.chance(faults_in_100, 100)) {
    apply();
    return {};
  }
  if (const uint64_t fault = prng_.below(3); fault == 0) {
    apply();
  } else if (fault == 1) {
    ++late_count;
    clusters_.source.clock().after(Duration::from_ms(prng_.between(1, 3'000)),
                                   [this, apply] { apply(), --late_count; });
  }
  return Failure(BucketError{BucketError::unavailable, "the bucket does not respond"});
}

BucketResult<> SimBucket::put(const std::string& key, BytesView bytes, const Cancelled&) {
  return change([this, key, text = std::string(bytes.text())] {
    if (files.try_emplace(key, text).first->second != text) violation = key + " is written twice";
  });
}

BucketResult<Bytes> SimBucket::get(const std::string& key, std::optional<Range>, const Cancelled&) {
  OTTLA_TRY_DONE(change([] {}));
  if (!files.contains(key)) return Failure(BucketError{BucketError::missing, url(key) + " is missing"});
  return Bytes::copy_of(BytesView::of(files.at(key)));
}

BucketResult<Bucket::Listing> SimBucket::list(const std::string& folder, Listed, const std::string& after,
                                              const Cancelled&) {
  constexpr size_t kPageSize = 20;
  OTTLA_TRY_DONE(change([] {}));
  std::vector<std::string> names;
  for (auto at = files.upper_bound(folder + "/" + after);
       at != files.end() && at->first.starts_with(folder + "/") && names.size() < kPageSize; ++at)
    names.push_back(at->first.substr(folder.size() + 1));
  return Listing{names, names.size() == kPageSize};
}

BucketResult<> SimBucket::remove(const std::string& key, const Cancelled&) {
  return change([this, key] { removed_count += files.erase(key); });
}

// --- Processes

SimProcess::SimProcess(TwoClusters& clusters, uint64_t seed, std::function<void(SimProcess&)> main)
    : random(seed), archive(*this, clusters.bucket), clusters_(clusters), prng_(seed) {
  for (auto [cluster, world] : {std::pair(&source, &clusters.source), std::pair(&target, &clusters.target)}) {
    Connection& connection = connections_.emplace_back(world->add_client("copier"));
    connection.client.on_turn = [&connection] { connection.scheduler.tick(); };
    *cluster = {&connection.scheduler, "sim:9092"};
  }
  thread_ = std::thread([this, main = std::move(main)] {
    may_run_.acquire();
    try {
      if (!is_killed_) main(*this), has_succeeded_ = true;
    } catch (const Error& thrown) {
      error = thrown.what();
    } catch (const Interrupted&) {
      error = "killed";
    }
    is_running_ = false;
    has_run_.release();
  });
}

Instant SimProcess::now() const { return clusters_.now(); }

Timestamp SimProcess::wall() const { return clusters_.wall(); }

void SimProcess::run_until(const std::function<Instant()>& due) {
  due_ = due;
  has_run_.release();
  may_run_.acquire();
  if (is_killed_) throw Interrupted();
}

void SimProcess::switch_to_process() {
  for (Connection& connection : connections_) connection.client.client().update_time(now());
  may_run_.release();
  has_run_.acquire();
  for (Connection& connection : connections_)
    is_running_ ? connection.client.wakeup() : connection.client.pause(sim::kUntilResumed);
  if (!is_running_) thread_.join();
}

void SimProcess::take_turn() {
  if (!is_running_ || paused_until_ > now()) return;
  for (; !completions_.empty(); completions_.pop_front()) completions_.front()();
  for (Connection& connection : connections_) {
    if (connection.scheduler.next_deadline() <= now()) connection.client.wakeup();
  }
  if (due_() <= now()) switch_to_process();
}

void SimProcess::kill() {
  is_killed_ = true;
  if (is_running_) switch_to_process();
}

void SimProcess::pause(Duration duration) {
  if (!is_running_) return;
  paused_until_ = now() + duration;
  for (Connection& connection : connections_) connection.client.pause(duration);
}

void SimProcess::resume() {
  if (!is_running_) return;
  paused_until_ = now();
  for (Connection& connection : connections_) connection.client.resume();
}

// A call may stall before it takes effect, and after.
void SimProcess::start(Duration delay, std::function<void()> work, std::function<void()> done) {
  const auto latency = [this] {
    return Duration::from_ms(prng_.between(0, prng_.chance(clusters_.bucket->faults_in_100, 500) ? 3'000 : 5));
  };
  ++call_count_;
  sim::SimClock& clock = clusters_.source.clock();
  clock.after(delay + latency(), [this, &clock, back = latency(), work = std::move(work), done = std::move(done)] {
    work();
    clock.after(back, [this, done] { --call_count_, completions_.push_back(done); });
  });
}

// --- The clusters

TwoClusters::TwoClusters(uint64_t seed, size_t machine_count)
    : prng(seed),
      source(prng.next(), world_options(machine_count)),
      target(prng.next(), world_options(machine_count)),
      bucket(std::make_shared<SimBucket>(*this, prng.next())) {
  for (sim::World* world : {&source, &target}) {
    for (size_t at = 0; at < machine_count; ++at)
      OTTLA_ASSERT(world->machine(at).start(), world->machine(at).start_error());
  }
  run(Duration::from_s(1));
}

TwoClusters::~TwoClusters() {
  for (SimProcess& process : processes) process.kill();
}

bool TwoClusters::run_until(const std::function<bool()>& done, Duration limit) {
  for (const Instant deadline = now() + limit; !done();) {
    if (now() >= deadline) return false;
    source.run(kStep);
    target.run(kStep);
    if (on_step) on_step();
    for (SimProcess& process : processes) process.take_turn();
  }
  return true;
}

SimProcess& TwoClusters::run(std::function<void(SimProcess&)> main) {
  SimProcess& process = start(std::move(main));
  if (!run_until([&] { return !process.is_running(); }, kPatience * 3))
    throw std::runtime_error("stuck: a process does not end\n" + process.warnings);
  return process;
}

void TwoClusters::must(std::function<void(SimProcess&)> main) {
  if (const SimProcess& process = run(std::move(main)); !process.has_succeeded())
    throw std::runtime_error(process.error + "\n" + process.warnings);
}

void add_records(const CompletedFetch& fetched, Records& records) {
  DecompressionScratch scratch;
  const auto add = [&](const BatchView&, const RecordView& record) {
    records[record.offset()] = std::string(record.key().value_or(BytesView()).text()) + "=" +
                               std::string(record.value().value_or(BytesView()).text());
  };
  if (!for_each_record(fetched, scratch, add).ok()) throw std::runtime_error("a consumer gets a damaged batch");
}

Offset TwoClusters::offset_at(sim::World& world, const TopicPartition& partition, Timestamp at, bool committed) {
  sim::SimClient& client = world.add_client();
  const auto outcome = std::make_shared<std::optional<OffsetOutcome>>();
  client.client().admin().list_offset(
      partition, at, kPatience, [outcome](const OffsetOutcome& found) { *outcome = found; }, committed);
  client.wakeup();
  run_until([&] { return outcome->has_value(); }, kPatience * 2);
  client.pause(sim::kUntilResumed);
  if (outcome->value().error != ErrorCode::none) throw std::runtime_error("stuck: no offset of " + partition.text());
  return (*outcome)->offset;
}

Records TwoClusters::read(sim::World& world, const TopicPartition& partition, bool committed) {
  const Offset start = offset_at(world, partition, kOffsetEarliest);
  const Offset end = offset_at(world, partition, kOffsetLatest, committed);
  sim::SimClient& client = world.add_client();
  Fetcher& fetcher = client.client().add_fetcher({.read_committed = committed});
  fetcher.assign(partition, start, end);
  Records records;
  const auto is_read = [&] {
    client.wakeup();
    for (CompletedFetch fetched; fetcher.take(fetched);) add_records(fetched, records);
    return fetcher.position(partition) >= end;
  };
  if (!run_until(is_read, kPatience)) throw std::runtime_error("stuck: cannot read " + partition.text());
  client.pause(sim::kUntilResumed);
  return records;
}

Offset TwoClusters::write(sim::World& world, const TopicPartition& partition, const std::vector<std::string>& values) {
  sim::SimClient& client = world.add_client();
  Producer& producer = client.client().add_producer({});
  for (const std::string_view value : values) {
    const bool is_tombstone = value.starts_with('-');
    const BytesView key = BytesView::of(value.substr(is_tombstone ? 1 : 0));
    OTTLA_ASSERT(producer.append(partition, {wall(), key, is_tombstone ? std::nullopt : std::optional(key)}, 0) ==
                 ErrorCode::none);
  }
  client.wakeup();
  run_until([&] { return producer.idle(); }, kPatience * 2);
  std::vector<Delivery> deliveries;
  producer.take_deliveries(deliveries);
  client.pause(sim::kUntilResumed);
  if (deliveries.at(values.size() - 1).error != ErrorCode::none)
    throw std::runtime_error("a producer gets " + std::string(error_name(deliveries.back().error)));
  return deliveries.back().offset;
}

}  // namespace ottla::mirror
