// Checks what `explain` says, sentence by sentence. Each kind of sentence has a rule, which compares its claims with the
// lab's tables, its nodes and the requests on the wire. A sentence without a rule fails the test.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/sim/lab/lab.h"

namespace ottla::sim {

class ClaimChecker {
 public:
  // The lab has no clients yet, and outlives the checker.
  explicit ClaimChecker(Lab& lab);
  ~ClaimChecker();
  ClaimChecker(const ClaimChecker&) = delete;
  ClaimChecker& operator=(const ClaimChecker&) = delete;

  // Checks the explanation of each partition, client, group and transaction, and returns them all.
  std::vector<std::string> check_all();
  // The patterns of the rules that no sentence has needed so far.
  [[nodiscard]] std::set<std::string> unused_patterns() const;

 private:
  using Row = std::map<std::string, std::string>;  // a missing value is empty
  using Nodes = std::set<int>;
  using Gaps = std::vector<std::string>;  // what a sentence has in the place of each {} of its pattern
  struct Rule {
    std::string pattern;
    std::function<void(const Gaps&)> check;
    bool was_used = false;
  };

  void add(std::string pattern, std::function<void(const Gaps&)> check);
  void add_quorum_rules();
  void add_election_rules();
  void add_leader_rules();
  void add_producer_rules();
  void add_member_rules();
  void add_work_rules();
  void check(const std::string& text);

  std::string ask(const std::string& query);  // empty if it fails
  std::vector<Row> rows(const std::string& query);
  [[nodiscard]] std::string partition_words() const;
  Nodes responsive_nodes();
  bool reaches_majority(int node);
  bool has_controller();
  void expect_outage(const std::string& node, const std::string& outage);
  const PartitionImage& image();
  Nodes eligible_nodes();
  int leader();                 // -1: there is none
  bool is_sole_ready_leader();  // whether the leader has the only replica, has started, and knows that it leads
  Row replica(int node);
  int64_t offset_of_leader(const char* column) { return std::stoll(replica(leader()).at(column)); }
  const PartitionImage& image_of_leader();
  void expect_awaited(const Gaps& gaps, const char* column);
  // Also makes the record's partition the subject of the following sentences.
  void expect_oldest_without_result(const Gaps& gaps);
  [[nodiscard]] const LabMember& member(const std::string& name) const;
  void expect_fate(const std::string& name, const std::string& fate);
  std::optional<bool> counts_as_member();  // nothing if there is no coordinator
  std::vector<std::string> running_owners(const std::string& partition);
  std::optional<int64_t> position(const std::string& partition);
  std::optional<Row> first_open_record();

  Lab& lab_;
  std::vector<Rule> rules_;
  std::map<std::string, std::vector<int>> sends_;  // for each value, the node of each request that carried it
  // What the present sentence is about. A sentence that names one of these changes it.
  std::string partition_;
  std::string group_;
  const LabMember* member_ = nullptr;
};

}  // namespace ottla::sim
