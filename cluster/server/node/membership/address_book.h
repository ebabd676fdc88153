// The addresses of the other nodes, in the file ottla.nodes of the first data directory:
//
//   2=127.0.0.1:9095
//   3=127.0.0.1:9097
//
// The metadata has them too, but a starting node can read it only when a quorum is up. If all nodes stopped at once,
// and their settings did not name each other, they would never find each other again.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cluster/transport/net/job_threads.h"
#include "cluster/transport/net/loop.h"
#include "core/broker/broker.h"
#include "core/foundation/io/disk.h"

namespace ottla {

std::map<BrokerId, std::string> read_address_book(Disk& disk);
// Whether the directory has the file, which means that its node was part of a multi-node cluster.
bool has_address_book(const std::string& data_directory);

// Keeps the file up to date.
class AddressBook final : private EventHandler {
 public:
  using FindAddress = std::function<std::string(BrokerId)>;
  // All outlive this object.
  AddressBook(Loop& loop, JobThreads& threads, Disk& disk, const Broker& broker, FindAddress find);
  ~AddressBook() override;

 private:
  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override;
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }

  Loop& loop_;
  JobThreads::Submitter submitter_;
  JobThreads::Submitter::Finished finished_;
  Disk& disk_;
  const Broker& broker_;
  FindAddress find_;
  Offset seen_{-1};  // the end of the image that it has looked at
  std::string written_;
  bool is_writing_ = false;
};

}  // namespace ottla
