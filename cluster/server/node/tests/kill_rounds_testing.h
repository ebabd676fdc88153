// Kills a node with kill -9 while clients produce, again and again, and checks its records after each restart.
//
// Several clients write to the partitions of one topic. Each has its own connection and several batches in flight for
// each partition. A record contains its client, and its number among that client's records in the partition. After each
// restart the new part of each partition is read, and everything at the end. Then these must hold:
//
//   every batch is whole, and offsets have no gap                                 always
//   the numbers of each client begin at 0, without gaps or repetitions,
//   and all acknowledged ones are there                                            with Guarantee::acknowledged
//   the numbers of each client only grow                                           with Guarantee::whole
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/server/node/tests/node_process_testing.h"
#include "cluster/transport/net/client_host.h"
#include "core/foundation/base/prng.h"

namespace ottla {

class KillRounds {
 public:
  enum class Guarantee : uint8_t {
    acknowledged,  // what was acknowledged is there: clients continue where they were, as idempotent producers
    whole,  // acknowledged records may be lost, in which case a producer's numbers have a gap: new ones each round
  };
  struct Options {
    std::string directory{};
    std::vector<std::string> settings{};
    OpenDisk open_disk = open_posix_disk;
    Guarantee guarantee = Guarantee::acknowledged;
    uint64_t seed = 1;
  };
  struct Counts {
    uint64_t acknowledged = 0;
    uint64_t lost = 0;  // with Guarantee::whole: acknowledged offsets that were gone after a restart
    int cut_off = 0;    // rounds after which unacknowledged records were there
  };

  explicit KillRounds(Options options);
  ~KillRounds();

  // Failures are reported by EXPECT. Returns whether the test can continue.
  bool start();
  bool round();
  // Waits for all acknowledgements, reads and checks everything, and stops the node cleanly.
  void finish();
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  static constexpr int32_t kPartitions = 4;
  static constexpr int kProducers = 3;

  struct TestProducer;
  // The part of a partition that was checked.
  struct VerifiedPrefix {
    int64_t end = 0;
    std::map<int, int64_t> next_number;  // by writer
  };

  void produce(Duration span);
  bool verify(std::vector<VerifiedPrefix>& seen);
  void note(int32_t partition, VerifiedPrefix& seen, int64_t offset, std::string_view value);
  void expect_acknowledged();
  void count_lost();

  Options options_;
  NodeProcess node_;
  Prng prng_;
  std::vector<std::unique_ptr<TestProducer>> producers_;
  std::vector<VerifiedPrefix> seen_;
  Counts counts_;
};

}  // namespace ottla
