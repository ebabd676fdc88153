// Random histories. Producers of both versions, fenced ones among them, send requests in any order and retry them. Time
// passes, partitions refuse markers or are slow, appends fail and coordinators fail over. The invariants:
//
//   the state is what the log says, after every batch and after compaction
//   a transaction whose commit was acknowledged is committed in all its partitions
//   no epoch is given to two producers
//   in the end no transaction is open
#include "core/coordinators/transaction/tests/transaction_testing.h"
#include "core/foundation/base/prng.h"

namespace ottla::transaction_testing {
namespace {

struct Client {
  std::string id;
  ProducerIdAndEpoch producer;
  int16_t version = 0;
  std::vector<TopicPartition> added_partitions;  // partitions whose addition was acknowledged
};

class History {
 public:
  History(uint64_t seed, int16_t level) : fixture(level), prng_(seed), level_(level) {}

  void step() {
    const std::string id = prng_.chance(2, 3) ? "t" : "u";
    switch (prng_.below(24)) {
      case 0: return init(id, std::nullopt);
      case 1: return clients_.empty() ? init(id, std::nullopt) : reinit(Client(client()));
      case 2:
      case 3:
      case 4: return clients_.empty() ? init(id, std::nullopt) : add(client());
      case 5:
      case 6:
      case 7:
        if (!clients_.empty()) end(client(), prng_.chance(2, 3));
        return;
      case 8:
        return fixture.advance_time(
            Duration::from_ms(static_cast<int64_t>(prng_.below(prng_.chance(1, 3) ? 12'000 : 2'000))));
      case 9:
        if (prng_.chance(1, 3)) fixture.fail_over();
        return;
      case 10:
        fixture.markers.hold = !fixture.markers.hold;
        return prng_.chance(1, 2) ? fixture.markers.take_waiting() : fixture.markers.drop_waiting();
      case 11:
        fixture.markers.injected_errors.clear();
        if (prng_.chance(1, 3)) fixture.markers.injected_errors[partition()] = ErrorCode::not_leader_or_follower;
        return;
      case 12:
        if (fixture.runtime->flush()) fixture.log.commit();
        if (!clients_.empty()) (void)fixture.send_end(client().id, client().producer, true);
        fixture.log.fail_next_append(LogError::no_space);  // this one, or the next if nothing was written
        fixture.runtime->flush();
        return;
      case 13:
      case 14:
      case 15:
      case 16:
        if (!clients_.empty()) add(client());
        return;
      case 17:
      case 18:
      case 19:
        if (!clients_.empty()) end(client(), true);
        return;
      default: return fixture.run_until_idle();
    }
  }

  void finish() {
    fixture.markers.hold = false;
    fixture.markers.injected_errors.clear();
    fixture.markers.take_waiting();
    fixture.advance_time(Duration::from_s(30));
    for (const char* id : {"t", "u"}) {
      const TransactionPtr last = fixture.find(id);
      if (last != nullptr) {
        EXPECT_FALSE(last->open()) << id;
      }
    }
    for (const auto& [producer, partition] : acknowledged_) {
      EXPECT_EQ(fixture.markers.end_of(producer, partition), true) << partition.text();
    }
    fixture.expect_replay_matches_at_every_batch();
  }
  [[nodiscard]] size_t acknowledged_count() const { return acknowledged_.size(); }

  TransactionFixture fixture;

 private:
  // Picks the newest client more often than older ones, which may be fenced.
  Client& client() { return prng_.chance(3, 4) ? clients_.back() : clients_[prng_.below(clients_.size())]; }
  TopicPartition partition() {
    const auto index = static_cast<int32_t>(prng_.below(4));
    return {metadata_testing::topic_name(prng_.below(2)), PartitionIndex(index)};
  }

  void init(const std::string& id, const std::optional<Client>& as) {
    std::optional<ProducerIdAndEpoch> known;
    if (as) known = as->producer;
    const auto result = fixture.init(id, known, Duration::from_s(10));
    if (result->error() != ErrorCode::none) return;
    const ProducerIdAndEpoch given = result->producer();
    if (!as) {
      const auto number = std::pair(given.producer.value(), given.epoch.value());
      EXPECT_TRUE(given_.insert(number).second) << "given twice";
    }
    const int16_t version = as ? as->version : prng_.chance(1, 2) ? level_ : int16_t{0};
    clients_.push_back({id, given, version, {}});
    if (clients_.size() > 6) clients_.erase(clients_.begin());
  }

  void reinit(const Client& as) { init(as.id, as); }

  void add(Client& client) {
    fixture.client_version = client.version;
    const TopicPartition added = partition();
    if (fixture.add(client.id, client.producer, {added})->error() == ErrorCode::none)
      client.added_partitions.push_back(added);
  }

  void end(Client& client, bool commits) {
    fixture.client_version = client.version;
    const auto result = fixture.end(client.id, client.producer, commits);
    if (prng_.chance(1, 4)) return;  // the response is lost
    if (result->error() != ErrorCode::none) return;
    const ProducerIdAndEpoch next = result->producer();
    const bool v2 = client.version >= kTransactionsV2;
    const ProducerIdAndEpoch marked{client.producer.producer, client.producer.epoch + (v2 ? 1 : 0)};
    if (commits && v2) {
      for (const TopicPartition& partition : client.added_partitions) acknowledged_.emplace_back(marked, partition);
    }
    client.added_partitions.clear();
    if (v2) client.producer = next;
  }

  Prng prng_;
  int16_t level_;
  std::vector<Client> clients_;
  std::set<std::pair<int64_t, int16_t>> given_;
  std::vector<std::pair<ProducerIdAndEpoch, TopicPartition>> acknowledged_;
};

TEST(TransactionHistories, keep_every_invariant) {
  size_t acknowledged = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    History history(seed, seed % 5 == 0 ? int16_t{1} : kTransactionsV2);
    for (int step = 0; step < 150; ++step) {
      history.step();
      if (testing::Test::HasFailure()) return;
    }
    history.finish();
    acknowledged += history.acknowledged_count();
    if (testing::Test::HasFailure()) return;
  }
  EXPECT_GT(acknowledged, 500U);
}

}  // namespace
}  // namespace ottla::transaction_testing
