// A simulated cluster with one topic and a producer that writes to it, for tests of faults of its disks.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/units.h"
#include "core/replication/replica/replica.h"
#include "core/sim/world/invariants/stored_replica.h"
#include "core/sim/world/tests/seeds_testing.h"
#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/world.h"
#include "core/storage/log/journal/journal_recovery.h"
#include "core/storage/log/salvage.h"

namespace ottla::sim {

class Repair : public testing::Test {
 protected:
  static constexpr const char* kSegment = "t-0/00000000000000000000.log";
  static constexpr int64_t kPageSize = 4096;

  struct Shape {
    size_t node_count = 3;
    size_t controller_count = 0;
    size_t disk_count = 1;
    int32_t partition_count = 1;
    int16_t factor = 3;
    std::map<std::string, std::string> settings{};
    bool has_producer = true;
    int64_t link_bytes_per_second = 0;
    std::map<std::string, std::string> topic_settings{};
  };

  void begin(uint64_t seed, const Shape& shape) {
    producer_.reset();
    invariants_ = std::make_unique<Invariants>(seed);
    WorldOptions options{.machine_count = shape.node_count, .controller_count = shape.controller_count};
    options.link_bytes_per_second = shape.link_bytes_per_second;
    options.trace = trace_from_environment();
    options.has_bucket = shape.topic_settings.contains("remote.storage.enable");
    options.machine.disk_count = shape.disk_count;
    options.machine.settings = shape.settings;
    options.machine.settings.try_emplace("min.insync.replicas", "2");
    options.machine.settings.try_emplace("ottla.scrub.interval.ms", "200");
    world_ = std::make_unique<World>(seed, options);
    for (size_t node = 0; node < shape.node_count; ++node) ASSERT_TRUE(machine(node).start());
    for (size_t node = 0; node < shape.node_count; ++node) ASSERT_TRUE(until([&] { return machine(node).ready(); }));
    invariants_->add_topic("t", {.persisted = false});
    std::optional<ErrorCode> result;
    SimClient& client = world_->add_client();
    client.client().admin().create_topic({.name = "t",
                                          .partition_count = shape.partition_count,
                                          .replication_factor = shape.factor,
                                          .settings = shape.topic_settings},
                                         Duration::from_s(10),
                                         [&](const TopicOutcome& outcome) { result = outcome.error; });
    client.wakeup();
    ASSERT_TRUE(until([&] { return result.has_value(); }));
    ASSERT_EQ(result, ErrorCode::none);
    first_journals_.assign(shape.node_count, {});
    for (size_t node = 0; node < shape.node_count; ++node) {
      Disk& disk = machine(node).disk();
      for (const JournalFile& file : find_journal_files(disk.list("").value()))
        first_journals_[node][file.name()] = read_whole_file(disk, file.name(), limits::kMiB).value();
    }
    partitions_.clear();
    for (int32_t index = 0; index < shape.partition_count; ++index) partitions_.push_back({"t", PartitionIndex(index)});
    if (!shape.has_producer) return;
    producer_.emplace(*world_, *invariants_, 1, partitions_, ProducerOptions(), Duration::from_ms(10));
    ASSERT_TRUE(keeps_writing());
  }
  void TearDown() override {
    for (size_t node = 0; HasFailure() && node < world_->machine_count(); ++node)
      std::printf("--- node %zu\n%s", node + 1, machine(node).log().text().c_str());
  }
  SimMachine& machine(size_t node) { return world_->machine(node); }
  bool until(const std::function<bool()>& done, int64_t seconds = 20) {
    return world_->run_until(done, Duration::from_s(seconds));
  }
  bool keeps_writing(int64_t seconds = 20) {
    const uint64_t end = invariants_->acknowledged_count() + 30;
    return until([&] { return invariants_->acknowledged_count() >= end; }, seconds);
  }
  const MetadataImage& image() {
    size_t node = 0;
    while (!machine(node).ready()) ++node;
    return *machine(node).broker().image();
  }
  const PartitionImage& partition() { return image().find_topic("t")->partitions[0]; }
  size_t leader() { return static_cast<size_t>(partition().leader.value()) - 1; }
  int32_t replica_count(int32_t id) { return image().counts().of(BrokerId(id)).replicas; }
  bool is_in_sync() {
    return std::ranges::all_of(image().find_topic("t")->partitions, [](const PartitionImage& partition) {
      return partition.isr().size() == partition.replicas().size() && !partition.is_reassigning();
    });
  }
  size_t logged(std::string_view text) {
    size_t count = 0;
    for (size_t node = 0; node < world_->machine_count(); ++node) count += machine(node).log().count_of(text);
    return count;
  }
  size_t count_files(size_t node, std::string_view part) {
    const auto entries = machine(node).disk().list("");
    return std::ranges::count_if(
        *entries, [&](const DirectoryEntry& entry) { return entry.name.find(part) != std::string::npos; });
  }
  // The first pages are then on the medium, and are not written again.
  void write_some_pages() {
    ASSERT_TRUE(until([&] { return machine(leader()).disk().status(kSegment)->size > 6 * kPageSize; }, 60));
    ASSERT_TRUE(keeps_writing());
    for (size_t node = 0; node < world_->machine_count(); ++node) ASSERT_TRUE(machine(node).disk().sync_all().ok());
  }
  // The node is down. It gets a journal from before all records, so its recovery takes the damage for a torn write.
  void damage_unlisted_records(size_t node, int64_t page = 2) {
    Disk& disk = machine(node).disk();
    for (const auto& [name, bytes] : first_journals_[node]) ASSERT_TRUE(replace_file(disk, name, bytes).ok());
    damage_records(node, page);
  }
  void damage(size_t node, int64_t position, unsigned bit = 0) {
    ASSERT_TRUE(machine(node).disk().flip_bit(kSegment, position, bit));
    machine(node).disk().drop_cache();
  }
  // The last byte of an early batch, so that its header stays intact.
  void damage_records(size_t node, int64_t page = 2) {
    int64_t position = 0;
    for_each_stored_batch(machine(node), partitions_[0], [&](const BatchView& batch, const BatchPlace& place) {
      if (place.position <= page * kPageSize) position = place.position + static_cast<int64_t>(batch.size()) - 1;
    });
    damage(node, position);
  }
  bool replicas_are_equal() {
    const StoredReplica first = read_stored_replica(machine(0), partitions_[0]);
    return first == read_stored_replica(machine(1), partitions_[0]) &&
           first == read_stored_replica(machine(2), partitions_[0]);
  }
  std::optional<ErrorCode> delete_records(Offset end) {
    std::optional<ErrorCode> result;
    SimClient& client = world_->add_client();
    client.client().admin().delete_records(partitions_[0], end, Duration::from_s(10),
                                           [&](const OffsetOutcome& outcome) { result = outcome.error; });
    client.wakeup();
    until([&] { return result.has_value(); });
    return result;
  }
  void stop_writing() {
    producer_->quiesce();
    ASSERT_TRUE(until([&] { return producer_->idle(); }, 150));
  }
  PartitionContents read(const TopicPartition& name) {
    PartitionContents whole = read_all(*world_, world_->add_client(), *invariants_, name, Duration::from_s(30));
    EXPECT_EQ(whole.error, "");
    return whole;
  }
  void expect_all_records() {
    stop_writing();
    for (const TopicPartition& name : partitions_) {
      const PartitionContents whole = read(name);
      invariants_->check_final_state(name, whole.start, whole.end, whole.content);
    }
    EXPECT_EQ(invariants_->violation(), "");
  }
  void fill_disk(size_t node) {
    const DiskSpace space = machine(node).disk().space().value();
    machine(node).disk().set_capacity(space.capacity - space.available + 100'000);
  }
  void fail_disk(size_t node, size_t disk) {
    for (const IoOperation operation : {IoOperation::write, IoOperation::sync, IoOperation::create})
      machine(node).disk(disk).faults().add({.operation = operation, .permanent = true});
  }

  std::unique_ptr<Invariants> invariants_;
  std::unique_ptr<World> world_;
  std::vector<TopicPartition> partitions_;
  std::vector<std::map<std::string, Bytes>> first_journals_;  // by node and file
  std::optional<VerifiableProducer> producer_;
};

}  // namespace ottla::sim
