// Mirrors and backups of a cluster under load, while copiers are killed and paused, nodes of both clusters lose power, and
// the bucket fails. `make sim-mirror` runs more seeds. The invariants:
//
//   promotion   the target has the source's records and group offsets, and a fenced copier changes nothing afterwards
//   failover    each partition is a prefix of the source's, and no transaction is open or wrongly visible
//   archive     each manifest that is kept can be restored, and no key is written twice
//   restore     as after a failover, with all that the source had when the backup began
//   safe cut    an application has the results of all that it has committed or purged
//   identity    a copy has the records of one topic, and a restore those of none that was deleted before the previous backup began
#include <gtest/gtest.h>

#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/clients/mirror/backup.h"
#include "cluster/clients/mirror/compare.h"
#include "cluster/clients/mirror/restore.h"
#include "cluster/clients/mirror/tests/two_clusters_testing.h"
#include "core/client/consumer/fetcher.h"
#include "core/foundation/base/tests/environment_testing.h"
#include "core/metadata/mirror_topics.h"

namespace ottla::mirror {
namespace {

const TopicPartition kPartitions[] = {{"plain", PartitionIndex(0)},
                                      {"plain", PartitionIndex(1)},
                                      {"paid", PartitionIndex(0)},
                                      {"paid", PartitionIndex(1)},
                                      {"keyed", PartitionIndex(0)}};
// An application reads kPartitions[1]. It commits how far it has come to these two in one transaction, and then to its group.
const TopicPartition kResults{"a-result", PartitionIndex(0)};
const TopicPartition kPositions{"_ottla_sql_q_state", PartitionIndex(0)};
// It is deleted and created again. Its records have the number of its creation.
const TopicPartition kPassing{"passing", PartitionIndex(0)};

void require(bool holds, const std::string& violation) {
  if (!holds) throw std::runtime_error(violation);
}

// Producers of all kinds, a group, and deletions of records and of a topic. A consumer notes all that the source has ever had.
class SourceLoad {
 public:
  explicit SourceLoad(TwoClusters& clusters) : clusters_(clusters), prng_(clusters.prng.fork()) {
    clusters.must([](SimProcess& process) {
      const Settings kept{{"retention.ms", "-1"}};
      const Settings compacted{{"cleanup.policy", "compact"},
                               {"segment.ms", "1000"},
                               {"min.cleanable.dirty.ratio", "0.01"},
                               {"delete.retention.ms", "31536000000"}};
      for (const NewTopic& topic :
           {NewTopic{"plain", 2, -1, kept}, NewTopic{"paid", 2, -1, kept}, NewTopic{"keyed", 1, -1, compacted},
            NewTopic{kResults.topic, 1, -1, kept}, NewTopic{kPositions.topic, 1, -1, kept}})
        process.await(admin::create_topic(process.source.admin(), topic, true));
    });
    plain_ = &client_.client().add_producer(
        {.compression = static_cast<CompressionType>(prng_.below(kCompressionTypeCount))});
    for (const char* id : {"a", "b"})
      transactional_.push_back({&client_.client().add_producer({.transactions = TransactionManager::Options{id}})});
    application_ = &client_.client().add_producer({.transactions = TransactionManager::Options{"application"}});
    for (const TopicPartition& partition : kPartitions) observer_.assign(partition, Offset(0));
    committer_ = &clusters.start([this](SimProcess& process) { commit_and_delete(process); });
    clusters.on_step = [this] { step(); };
  }
  ~SourceLoad() {
    clusters_.on_step = nullptr;
    committer_->kill();
    if (replacer_ != nullptr) replacer_->kill();
  }

  void replace_a_topic_repeatedly() {
    replacer_ = &clusters_.start([this](SimProcess& process) {
      for (int64_t number = 0; !is_stopping_; ++number) {
        const admin::Admin admin = process.source.admin(Duration::from_s(100));
        process.await(admin::create_topic(admin, {kPassing.topic, 1, -1, {{"retention.ms", "-1"}}}, true));
        Producer& producer = client_.client().add_producer({});
        for (int64_t count = prng_.between(1, 5); count > 0; --count) {
          send_number(producer, kPassing, number);
          process.sleep(Duration::from_ms(prng_.between(1, 1'000)));
        }
        process.run_until([&] { return producer.idle() ? Instant() : Instant::never(); });
        process.await(admin::delete_topic(admin, kPassing.topic, true));
        deleted_at[number] = clusters_.wall();
        process.sleep(Duration::from_ms(prng_.between(0, 500)));
      }
    });
  }

  void stop() {
    is_stopping_ = true;
    const auto has_ended = [](const Transactional& one) {
      return !one.is_ending && !one.producer->is_in_transaction();
    };
    require(clusters_.run_until(
                [&] {
                  return plain_->idle() && std::ranges::all_of(transactional_, has_ended) && !committer_->is_running();
                },
                Duration::from_s(200)),
            "stuck: the load does not end");
    for (const TopicPartition& partition : kPartitions) {
      const Offset end = clusters_.offset_at(clusters_.source, partition, kOffsetLatest);
      require(clusters_.run_until([&] { return observer_.position(partition) >= end; }, Duration::from_s(60)),
              "stuck: the consumer of the source");
    }
  }

  std::map<TopicPartition, Records> history;
  std::map<TopicPartition, std::map<Timestamp, Offset>> seen_ends;  // by when the consumer had them
  std::map<int64_t, Timestamp> deleted_at;                          // of kPassing

 private:
  struct Transactional {
    Producer* producer;
    bool is_ending = false;
    bool must_abort = false;
  };

  void send(Producer& producer, const TopicPartition& partition) {
    const std::string key = "k" + std::to_string(prng_.below(8));
    const std::string value = std::to_string(++count_);
    (void)producer.append(partition, {clusters_.wall(), BytesView::of(key), BytesView::of(value)}, 0);
  }

  void send_number(Producer& producer, const TopicPartition& partition, int64_t number) {
    (void)producer.append(partition, {clusters_.wall(), std::nullopt, BytesView::of(std::to_string(number))}, 0);
    client_.wakeup();
  }

  // Returns whether the transaction is committed.
  bool write_results(SimProcess& process, Offset position) {
    process.run_until([&] {
      client_.wakeup();
      return application_->is_ready() ? Instant() : Instant::never();
    });
    if (!application_->is_in_transaction()) (void)application_->begin_transaction();
    for (const TopicPartition& partition : {kResults, kPositions})
      send_number(*application_, partition, position.value());
    for (bool commits = true;; commits = false) {
      const auto outcome = std::make_shared<std::optional<ErrorCode>>();
      application_->end_transaction(commits, {}, Instant::never(), [outcome](ErrorCode error) { *outcome = error; });
      client_.wakeup();
      process.run_until([&] { return outcome->has_value() ? Instant() : Instant::never(); });
      if (*outcome == ErrorCode::none) return commits;
    }
  }

  void step() {
    for (CompletedFetch fetched; observer_.take(fetched);) {
      add_records(fetched, history[fetched.partition]);
      seen_ends[fetched.partition][clusters_.wall()] = fetched.next();
    }
    if (!prng_.chance(1, 60)) return;
    for (int64_t count = is_stopping_ ? 0 : prng_.between(1, 3); count > 0; --count)
      send(*plain_, kPartitions[prng_.chance(1, 2) ? 4 : prng_.below(2)]);
    Transactional& one = transactional_[prng_.below(2)];
    if (one.producer->is_ready() && !one.is_ending) {
      if (!one.producer->is_in_transaction() && !is_stopping_) (void)one.producer->begin_transaction();
      if (one.producer->is_in_transaction()) send(*one.producer, kPartitions[2 + prng_.below(2)]);
      if (one.producer->is_in_transaction() && prng_.chance(1, 3)) {
        one.is_ending = true;
        one.producer->end_transaction(
            !one.must_abort && prng_.chance(2, 3), {}, clusters_.now() + Duration::from_s(60),
            [&one](ErrorCode error) { one.is_ending = false, one.must_abort = error != ErrorCode::none; });
      }
    }
    client_.wakeup();
  }

  void commit_and_delete(SimProcess& process) {
    while (!is_stopping_) {
      process.run_until([next = process.now() + Duration::from_ms(prng_.between(10, 1'000))] { return next; });
      std::map<TopicPartition, Offset> offsets;
      for (const TopicPartition& partition : kPartitions)
        offsets[partition] = observer_.position(partition).value_or(Offset(0));
      if (!write_results(process, offsets[kPartitions[1]])) continue;
      process.await(admin::commit_offsets(process.source.admin(Duration::from_s(100)), "g", offsets,
                                          {{{kPartitions[0], "note"}}}));
      const Offset start = std::max(offsets[kPartitions[1]] - std::max<int64_t>(prng_.between(-20, 20), 0), Offset(0));
      if (prng_.chance(1, 2))
        process.await(admin::delete_records(process.source.admin(Duration::from_s(100)), "plain", {{1, start}}));
    }
  }

  TwoClusters& clusters_;
  Prng prng_;
  sim::SimClient& client_ = clusters_.source.add_client("load");
  Fetcher& observer_ = client_.client().add_fetcher({.reset = std::nullopt});
  Producer* plain_ = nullptr;
  std::deque<Transactional> transactional_;
  Producer* application_ = nullptr;
  SimProcess* committer_ = nullptr;
  SimProcess* replacer_ = nullptr;
  int64_t count_ = 0;
  bool is_stopping_ = false;
};

class CopyRun {
 public:
  explicit CopyRun(uint64_t seed) : clusters_(seed, 3), prng_(clusters_.prng.fork()) {}

  void mirror_and_promote() {
    std::vector<SimProcess*> copiers =
        run_with_faults([](SimProcess& process) { run_mirror(process, process.source, process.target, {}); });
    load_.stop();
    copiers[0]->pause(sim::kUntilResumed);
    finish([](SimProcess& process) {
      promote(process, process.source, process.target, mirrors_of(process), {}, Duration::from_ms(100),
              Duration::from_s(100));
    });
    const admin::CommittedOffsets committed = group_of(&SimProcess::source);
    require(group_of(&SimProcess::target).offsets == committed.offsets,
            "the group has other offsets after the promotion");
    require(group_of(&SimProcess::target).metadata == committed.metadata,
            "the group has other metadata after the promotion");
    for (const TopicPartition& partition : kPartitions) {
      check_prefix(partition, end_of(clusters_.source, partition));
      require(end_of(clusters_.target, partition) == end_of(clusters_.source, partition),
              partition.text() + " ends elsewhere");
      require(start_of(clusters_.target, partition) == start_of(clusters_.source, partition),
              partition.text() + " begins elsewhere");
      const Records ours = clusters_.read(clusters_.target, partition, true);
      const Records theirs = clusters_.read(clusters_.source, partition, true);
      require(partition.topic == "keyed" ? latest_of(ours) == latest_of(theirs) : ours == theirs,
              partition.text() + " has other committed records");
    }
    clusters_.must([](SimProcess& process) {
      const Comparison found = compare(process, process.source, process.target, {});
      if (!found.differences.empty()) throw Error(ErrorCode::invalid_state, "verify finds: " + found.differences[0]);
    });

    // The source goes on, and the paused copier comes back.
    const TopicPartition& partition = kPartitions[0];
    const Records before = clusters_.read(clusters_.target, partition, false);
    const Offset end = clusters_.write(clusters_.source, partition, {"late"}) + 1;
    clusters_.must([&](SimProcess& process) {
      process.await(admin::delete_records(process.source.admin(), "plain", {{0, end}}));
    });
    copiers[0]->resume();
    clusters_.run_until([&] { return std::ranges::none_of(copiers, &SimProcess::is_running); }, Duration::from_s(60));
    require(has_late_copier(copiers),
            "stuck: a copier outlives the promotion\n" + copiers[0]->warnings + copiers[1]->warnings);
    require(clusters_.read(clusters_.target, partition, false) == before, "a fenced copier has changed records");
    require(group_of(&SimProcess::target).offsets == committed.offsets, "a fenced copier has changed a group");
    check_takes_producers();
  }

  void mirror_and_fail_over() {
    load_.replace_a_topic_repeatedly();
    const std::vector<SimProcess*> copiers =
        run_with_faults([](SimProcess& process) { run_mirror(process, process.source, process.target, {}); });
    const auto are_created = [&] {
      return std::ranges::all_of(kPartitions, [&](const auto& one) {
        return clusters_.target.machine().broker().image()->find_topic(one.topic) != nullptr;
      });
    };
    require(clusters_.run_until(are_created, Duration::from_s(60)), "stuck: no mirror is created");
    clusters_.run(Duration::from_ms(prng_.between(0, 2'000)));
    // The source is only thought to be lost in some runs.
    for (size_t at = 0; at < 3 && prng_.chance(3, 4); ++at) clusters_.source.cut_clients(at);
    finish([](SimProcess& process) { fail_over(process, process.target, mirrors_of(process)); });
    clusters_.source.heal_clients();
    check_recovered([](const TopicPartition&) { return Offset(0); });
    check_identity(Timestamp::from_ms(0));
    const auto has_stalled = [](const SimProcess& one) { return one.warnings.find("cannot ") != std::string::npos; };
    // A failover aborts the transactions that lack their markers.
    require(std::ranges::any_of(clusters_.processes, has_stalled) ||
                group_of(&SimProcess::target).offsets[kPartitions[1]] <= last_number(kResults, false),
            "the application skips work");
  }

  void back_up_and_restore() {
    clusters_.bucket->faults_in_100 = 15;
    jumps_clock_ = true;
    load_.replace_a_topic_repeatedly();
    const std::vector<SimProcess*> writers = run_with_faults([](SimProcess& process) {
      BackupOptions options{{}, Duration::from_s(3600)};
      if (process.now().ns() % 3 == 0) options.anew = TopicFilter({"keyed"}, {});
      follow(process, process.source, process.archive, options, Duration::from_s(1), [](const Manifest*) {});
    });
    const auto has_backup = [&] {
      return clusters_.bucket->files.lower_bound("manifests/") != clusters_.bucket->files.lower_bound("metadata/");
    };
    require(clusters_.run_until(has_backup, Duration::from_s(120)),
            "stuck: there is no backup\n" + writers[0]->warnings);
    for (SimProcess* writer : writers) writer->kill();
    clusters_.run(Duration::from_s(7));  // until the late requests are applied
    require(clusters_.bucket->violation.empty(), clusters_.bucket->violation);

    std::vector<Manifest> manifests;
    clusters_.bucket->faults_in_100 = 0;
    clusters_.must([&](SimProcess& process) {
      for (const std::string& name : process.archive.list_manifests()) {
        manifests.push_back(process.await(process.archive.read_manifest(name)));
        const Restoration found = check_archive(process, process.archive, {{}, manifests.back().time()});
        for (const std::string& error : found.errors) {
          if (error.find("has a problem") == std::string::npos)
            throw Error(ErrorCode::invalid_state, "a backup is damaged: " + error);
        }
      }
    });
    clusters_.bucket->faults_in_100 = 15;
    RestoreOptions options;
    if (prng_.chance(1, 2))
      options.until = manifests[prng_.below(manifests.size())].time() + Duration::from_ms(prng_.between(0, 500));
    const Timestamp moment = options.until.value_or(manifests.back().time());
    const Manifest& whole = *std::ranges::find_if(manifests.rbegin(), manifests.rend(),
                                                  [&](const Manifest& one) { return one.time() <= moment; });
    options.salvages = !whole.is_good();
    finish([options](SimProcess& process) { restore(process, process.archive, process.target, options); });

    check_recovered([&](const TopicPartition& partition) {
      const auto& ends = load_.seen_ends[partition];
      const auto later = ends.lower_bound(whole.begun);
      return later == ends.begin() || !whole.problems.empty() || !whole.is_complete ? Offset(0)
                                                                                    : std::prev(later)->second;
    });
    if (!whole.is_good()) return;
    ++good_restore_count;
    check_identity(&whole == manifests.data() ? Timestamp::from_ms(0) : std::min((&whole - 1)->begun, whole.begun));
    const Offset results_end = last_number(kResults, true);
    const std::map<std::string, Offset> positions{{"group", group_of(&SimProcess::target).offsets[kPartitions[1]]},
                                                  {"log start", start_of(clusters_.target, kPartitions[1])},
                                                  {"stored position", last_number(kPositions, true)}};
    for (const auto& [name, position] : positions) {
      require(position <= results_end, "the application skips work: its " + name + " is at " +
                                           std::to_string(position.value()) + ", and its results end at " +
                                           std::to_string(results_end.value()));
    }
  }

  [[nodiscard]] size_t removed_count() const { return clusters_.bucket->removed_count; }
  size_t good_restore_count = 0;

 private:
  using Main = std::function<void(SimProcess&)>;

  static std::vector<MirrorTopic> mirrors_of(SimProcess& process) {
    return choose_mirrors(process.await(admin::fetch_mirror_topics(process.target.admin())), {});
  }
  static std::map<std::string, std::string> latest_of(const Records& records) {
    std::map<std::string, std::string> latest;
    for (const auto& [offset, record] : records) latest[record.substr(0, record.find('='))] = record;
    return latest;
  }
  // One that had not seen the topics as mirrors refuses them, or waits for others.
  static bool has_late_copier(const std::vector<SimProcess*>& copiers) {
    return std::ranges::all_of(copiers, [](const SimProcess* copier) {
      return !copier->is_running() || copier->warnings.find("already") != std::string::npos;
    });
  }
  Offset start_of(sim::World& world, const TopicPartition& partition) {
    return clusters_.offset_at(world, partition, kOffsetEarliest);
  }
  Offset end_of(sim::World& world, const TopicPartition& partition) {
    return clusters_.offset_at(world, partition, kOffsetLatest);
  }
  admin::CommittedOffsets group_of(Cluster SimProcess::* cluster) {
    admin::CommittedOffsets committed;
    clusters_.must([&](SimProcess& process) {
      committed = process.await(admin::fetch_committed_offsets((process.*cluster).admin(), "g", false));
    });
    return committed;
  }

  void harm_node(sim::World& world) {
    const size_t node = prng_.below(3);
    for (size_t at = 0; at < 3; ++at) {
      if (!world.machine(at).ready()) return;
    }
    sim::SimMachine& machine = world.machine(node);
    prng_.chance(1, 2) ? machine.kill() : machine.cut_power();
    world.clock().after(Duration::from_ms(prng_.between(10, 2'500)),
                        [&machine] { OTTLA_ASSERT(machine.start(), machine.start_error()); });
  }

  void await_nodes() {
    const auto is_up = [](sim::World& world) {
      return world.machine(0).ready() && world.machine(1).ready() && world.machine(2).ready();
    };
    require(
        clusters_.run_until([&] { return is_up(clusters_.source) && is_up(clusters_.target); }, Duration::from_s(60)),
        "stuck: a node does not start");
  }

  // It waits until the bucket is idle, because no single request takes a day.
  void jump_clock() {
    if (!jumps_clock_) return;
    const auto is_idle = [&] {
      return clusters_.bucket->late_count == 0 &&
             std::ranges::all_of(clusters_.processes, [](const SimProcess& one) { return one.call_count() == 0; });
    };
    const uint32_t faults_in_100 = std::exchange(clusters_.bucket->faults_in_100, 0);
    if (clusters_.run_until(is_idle, Duration::from_s(4)))
      clusters_.wall_jump = clusters_.wall_jump + Duration::from_s(25 * 3600);
    clusters_.bucket->faults_in_100 = faults_in_100;
  }

  // Two processes do the same. Returns those that run in the end.
  std::vector<SimProcess*> run_with_faults(const Main& main) {
    std::vector processes{&clusters_.start(main), &clusters_.start(main)};
    for (int round = 0; round < 12; ++round) {
      clusters_.run(Duration::from_ms(prng_.between(0, 1'500)));
      SimProcess*& process = processes[prng_.below(2)];
      require(process->is_running(), "a copier has ended: " + process->error);
      switch (prng_.below(5)) {
        case 0: process->kill(), process = &clusters_.start(main); break;
        case 1: process->pause(Duration::from_ms(prng_.between(100, 5'000))); break;
        case 2: harm_node(clusters_.source); break;
        case 3: harm_node(clusters_.target); break;
        default: jump_clock();
      }
    }
    await_nodes();
    for (const SimProcess& process : clusters_.processes) {
      require(process.warnings.find(kSourceTruncated) == std::string::npos &&
                  process.warnings.find(kTombstonesMissed) == std::string::npos,
              "a false alarm: " + process.warnings);
    }
    return processes;
  }

  // Kills the command up to twice, and repeats it until no topic is a mirror.
  void finish(const Main& main) {
    for (int64_t attempt = prng_.between(0, 2); attempt < 6; ++attempt) {
      SimProcess& process = clusters_.start(main);
      clusters_.run(Duration::from_ms(prng_.between(0, 300)));
      if (attempt < 3 && prng_.chance(1, 3)) harm_node(clusters_.target);
      clusters_.run_until([&] { return !process.is_running(); },
                          attempt < 2 ? Duration::from_ms(prng_.between(0, 600)) : Duration::from_s(300));
      process.kill();
      await_nodes();
      if (process.has_succeeded()) return;
      clusters_.run(Duration::from_s(1));
      const auto is_released = [&](const TopicPartition& partition) {
        const MetadataImage& image = *clusters_.target.machine().broker().image();
        return image.find_topic(partition.topic) != nullptr && mirror_source_of(image, partition.topic).empty();
      };
      if (std::ranges::all_of(kPartitions, is_released)) return;
      require(attempt < 5, "stuck: " + process.error + "\n" + process.warnings);
    }
  }

  // The target has nothing but the source's records, has them without a hole, and up to `end_min` at least.
  void check_prefix(const TopicPartition& partition, Offset end_min) {
    const Records& history = load_.history[partition];
    const Records copied = clusters_.read(clusters_.target, partition, false);
    require(end_of(clusters_.target, partition) >= end_min, partition.text() + " lacks its last records");
    for (const auto& [offset, record] : copied) {
      const auto original = history.find(offset);
      require(original == history.end() ? partition.topic == "keyed" : original->second == record,
              partition.text() + " has another record at " + std::to_string(offset.value()));
    }
    if (partition.topic == "keyed") return;
    const Offset start = start_of(clusters_.target, partition);
    require(start <= start_of(clusters_.source, partition), partition.text() + " lacks its first records");
    const Offset end = std::max(end_min, copied.empty() ? start : copied.rbegin()->first);
    for (auto at = history.lower_bound(start); at != history.end() && at->first < end; ++at)
      require(copied.contains(at->first), partition.text() + " lacks offset " + std::to_string(at->first.value()));
  }

  void check_recovered(const std::function<Offset(const TopicPartition&)>& end_min) {
    load_.stop();
    admin::CommittedOffsets group = group_of(&SimProcess::target);
    for (const TopicPartition& partition : kPartitions) {
      check_prefix(partition, end_min(partition));
      const Offset end = end_of(clusters_.target, partition);
      require(clusters_.offset_at(clusters_.target, partition, kOffsetLatest, true) == end,
              partition.text() + " has an open transaction");
      require(group.offsets[partition] <= end, "the group is beyond the end of " + partition.text());
      if (partition.topic != "paid") continue;
      const Records committed = clusters_.read(clusters_.source, partition, true);
      for (const auto& [offset, record] : clusters_.read(clusters_.target, partition, true))
        require(committed.contains(offset), partition.text() + " shows an aborted record");
    }
    check_takes_producers();
  }

  Offset last_number(const TopicPartition& partition, bool committed) {
    const Records records = clusters_.read(clusters_.target, partition, committed);
    return Offset(records.empty() ? 0 : std::stoll(records.rbegin()->second.substr(1)));
  }

  void check_identity(Timestamp began) {
    if (clusters_.target.machine().broker().image()->find_topic(kPassing.topic) == nullptr) return;
    const Records records = clusters_.read(clusters_.target, kPassing, false);
    for (const auto& [offset, record] : records) {
      require(record == records.begin()->second, "two topics of one name are mixed");
      const auto deleted = load_.deleted_at.find(std::stoll(record.substr(1)));
      require(deleted == load_.deleted_at.end() || deleted->second >= began, "deleted records are restored");
    }
  }

  void check_takes_producers() {
    const Offset end = end_of(clusters_.target, kPartitions[0]);
    require(clusters_.write(clusters_.target, kPartitions[0], {"new"}) == end &&
                clusters_.read(clusters_.target, kPartitions[0], true)[end] == "new=new",
            "a new producer's record is lost");
  }

  TwoClusters clusters_;
  Prng prng_;
  SourceLoad load_{clusters_};
  bool jumps_clock_ = false;
};

TEST(CopySimulation, violates_no_invariant_in_any_seed) {
  const uint64_t first = from_environment("OTTLA_FIRST_SEED", 1);
  const uint64_t count = from_environment("OTTLA_SEEDS", 40);
  size_t removed_count = 0;
  size_t good_restore_count = 0;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    try {
      CopyRun run(seed);
      seed % 2 == 0 ? run.back_up_and_restore() : seed % 8 == 1 ? run.mirror_and_fail_over() : run.mirror_and_promote();
      removed_count += run.removed_count();
      good_restore_count += run.good_restore_count;
    } catch (const std::runtime_error& violation) {
      ADD_FAILURE() << "make sim-mirror COUNT=1 SEED=" << seed << ": " << violation.what();
    }
  }
  EXPECT_TRUE(count < 40 || removed_count > 0) << "nothing was ever pruned";
  EXPECT_TRUE(count < 40 || good_restore_count > count / 3) << "too many backups have problems";
}

}  // namespace
}  // namespace ottla::mirror
