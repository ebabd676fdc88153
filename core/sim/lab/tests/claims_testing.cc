#include "core/sim/lab/tests/claims_testing.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "core/foundation/model/topic_name.h"
#include "core/sim/lab/lab_worker.h"
#include "core/sim/lab/stored_log.h"

namespace ottla::sim {

namespace {

// Each {} of the pattern stands for some text, which is added to `gaps`.
bool matches(std::string_view pattern, std::string_view text, std::vector<std::string>& gaps) {
  const size_t gap = pattern.find("{}");
  if (gap == pattern.npos) return pattern == text;
  if (!text.starts_with(pattern.substr(0, gap))) return false;
  for (size_t end = gap + 1; end <= text.size(); ++end) {
    gaps.emplace_back(text.substr(gap, end - gap));
    if (matches(pattern.substr(gap + 2), text.substr(end), gaps)) return true;
    gaps.pop_back();
  }
  return false;
}

std::vector<std::string> pieces_of(std::string text, const std::vector<std::string>& separators) {
  for (const std::string& separator : separators) {
    for (size_t at = text.find(separator); at != text.npos; at = text.find(separator))
      text.replace(at, separator.size(), "\n");
  }
  std::vector<std::string> pieces;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) pieces.push_back(line);
  return pieces;
}

std::vector<std::string> items_of(const std::string& list) { return pieces_of(list, {", ", " and "}); }

// The numbers in a text such as "nodes 1 and 3 are".
std::set<int> numbers_in(const std::string& text) {
  std::set<int> numbers;
  for (const char letter : text) {
    if (letter >= '1' && letter <= '9') numbers.insert(letter - '0');
  }
  EXPECT_EQ(text.contains("odes "), numbers.size() > 1) << text;
  return numbers;
}

std::set<int> numbers_of(std::span<const BrokerId> nodes) {
  std::set<int> numbers;
  for (const BrokerId node : nodes) numbers.insert(node.value());
  return numbers;
}

TopicPartition partition_named(const std::string& name) {
  const size_t dash = name.rfind('-');
  return {name.substr(0, dash), PartitionIndex(std::stoi(name.substr(dash + 1)))};
}

std::string cell_text(const Table::Column& column, size_t row) {
  if (column.is_set[row] == 0) return {};
  switch (column.kind) {
    case Table::Kind::integer: return std::to_string(column.integers[row]);
    case Table::Kind::decimal: return std::to_string(column.decimals[row]);
    case Table::Kind::boolean: return column.booleans[row] != 0 ? "true" : "false";
    case Table::Kind::text: break;
  }
  const auto start = static_cast<size_t>(column.bounds[row]);
  return column.text.substr(start, static_cast<size_t>(column.bounds[row + 1]) - start);
}

}  // namespace

ClaimChecker::ClaimChecker(Lab& lab) : lab_(lab) {
  lab_.world().world().on_request = [this](BrokerId node, const wire::Message& message, const void* request,
                                           wire::Version) {
    if (message.key != wire::message_of<wire::ProduceRequest>().key) return;
    DecompressionScratch scratch;
    for (const auto& topic : static_cast<const wire::ProduceRequest*>(request)->topic_data) {
      for (const auto& partition : topic.partition_data) {
        const auto batch = BatchView::first_of(partition.records->view());
        RecordIterator records(*batch, scratch);
        for (RecordView record; records.next(record).value_or(false);)
          sends_[unpadded(*record.value())].push_back(node.value());
      }
    }
  };
  add_quorum_rules();
  add_election_rules();
  add_leader_rules();
  add_producer_rules();
  add_member_rules();
  add_work_rules();
}

ClaimChecker::~ClaimChecker() { lab_.world().world().on_request = nullptr; }

std::vector<std::string> ClaimChecker::check_all() {
  std::vector<std::string> texts;
  const auto explain = [&](const std::string& subject) {
    const std::string text = ask("explain " + subject);
    SCOPED_TRACE("explain " + subject + " at " + ask("now") + " ms: " + text);
    check(texts.emplace_back(text));
  };
  for (const TopicHistory& history : lab_.histories()) {
    partition_ = history.partition().text();
    explain(partition_words());
  }
  for (const LabProducer& producer : lab_.producers()) explain(producer.name());
  for (const auto& each : lab_.members()) {
    member_ = each.get();
    group_ = each->membership().group;
    explain(each->name());
    if (lab_.execute("explain transaction=" + each->name()).ok()) explain("transaction=" + each->name());
  }
  for (const GroupHistory& group : lab_.groups()) {
    group_ = group.group();
    explain("group=" + group_);
  }
  return texts;
}

void ClaimChecker::check(const std::string& text) {
  ASSERT_TRUE(text.ends_with('.'));
  for (const std::string& sentence : pieces_of(text.substr(0, text.size() - 1), {". "})) {
    Gaps gaps;
    const auto rule = std::ranges::find_if(rules_, [&](const Rule& it) { return matches(it.pattern, sentence, gaps); });
    ASSERT_TRUE(rule != rules_.end()) << "no rule checks this: " << sentence;
    rule->was_used = true;
    // A group's explanation speaks of several members.
    for (const auto& each : lab_.members()) {
      if (sentence.starts_with(each->name() + " ")) member_ = each.get();
    }
    rule->check(gaps);
  }
}

std::set<std::string> ClaimChecker::unused_patterns() const {
  std::set<std::string> patterns;
  for (const Rule& rule : rules_) {
    if (!rule.was_used) patterns.insert(rule.pattern);
  }
  return patterns;
}

// The first rule that matches a sentence checks it.
void ClaimChecker::add(std::string pattern, std::function<void(const Gaps&)> check) {
  rules_.push_back({std::move(pattern), std::move(check)});
}

std::string ClaimChecker::ask(const std::string& query) { return lab_.execute(query).value_or(std::string()); }

std::vector<ClaimChecker::Row> ClaimChecker::rows(const std::string& query) {
  const auto table = lab_.table(query);
  OTTLA_ASSERT(table.ok());
  std::vector<Row> all(table->size());
  for (const Table::Column& column : table->columns()) {
    for (size_t row = 0; row < all.size(); ++row) all[row][column.name] = cell_text(column, row);
  }
  return all;
}

std::string ClaimChecker::partition_words() const {
  const TopicPartition partition = partition_named(partition_);
  return partition.topic + " partition=" + std::to_string(partition.partition.value());
}

// --- The quorum. In these tests all nodes are voters.

ClaimChecker::Nodes ClaimChecker::responsive_nodes() {
  Nodes nodes;
  for (int node = 1; std::cmp_less_equal(node, lab_.options().node_count); ++node) {
    const std::string state = ask("state " + std::to_string(node));
    if (state == "running" || state == "stopping") nodes.insert(node);
  }
  return nodes;
}

bool ClaimChecker::reaches_majority(int node) {
  Nodes reached = responsive_nodes();
  std::erase_if(reached, [&](int other) { return lab_.world().is_cut(BrokerId(node), BrokerId(other)); });
  return reached.size() * 2 > lab_.options().node_count;
}

bool ClaimChecker::has_controller() {
  return std::ranges::any_of(responsive_nodes(), [&](int node) {
    return lab_.world().machine(BrokerId(node)).broker().quorum().leader == BrokerId(node) && reaches_majority(node);
  });
}

void ClaimChecker::add_quorum_rules() {
  const auto can_elect = [this] {
    return std::ranges::any_of(responsive_nodes(), [this](int node) { return reaches_majority(node); });
  };
  add("No voter is running, so no controller can act", [this](const Gaps&) { EXPECT_EQ(responsive_nodes(), Nodes()); });
  add("A controller needs a majority of the {} voters, but only {} running", [this](const Gaps& gaps) {
    EXPECT_EQ(std::stoul(gaps[0]), lab_.options().node_count);
    EXPECT_EQ(numbers_in(gaps[1]), responsive_nodes());
    EXPECT_LE(responsive_nodes().size() * 2, lab_.options().node_count);
  });
  add("A controller needs a majority of the voters, but none of them can reach one",
      [can_elect](const Gaps&) { EXPECT_FALSE(can_elect()); });
  add("The voters have to elect a controller first", [this, can_elect](const Gaps&) {
    EXPECT_TRUE(can_elect());
    EXPECT_FALSE(has_controller());
  });
  add("The controller has not changed that yet", [this](const Gaps&) { EXPECT_TRUE(has_controller()); });
}

// --- Partitions

void ClaimChecker::expect_outage(const std::string& node, const std::string& outage) {
  const std::map<std::string, std::string> outages{
      {"paused", "is paused"}, {"killed", "was killed"}, {"powered off", "has no power"}, {"stopped", "was shut down"}};
  const auto expected = outages.find(ask("state " + node));
  EXPECT_TRUE(expected != outages.end() && expected->second == outage) << node;
}

const PartitionImage& ClaimChecker::image() {
  const TopicPartition partition = partition_named(partition_);
  return *lab_.world().image()->find_partition(partition.topic, partition.partition);
}

const PartitionImage& ClaimChecker::image_of_leader() {
  const TopicPartition partition = partition_named(partition_);
  return *lab_.world()
              .machine(BrokerId(leader()))
              .broker()
              .image()
              ->find_partition(partition.topic, partition.partition);
}

int ClaimChecker::leader() { return image().leader.value(); }

bool ClaimChecker::is_sole_ready_leader() {
  if (image().replicas().size() > 1 || !lab_.world().machine(image().leader).ready()) return false;
  const TopicPartition partition = partition_named(partition_);
  const PartitionImage* known =
      lab_.world().machine(image().leader).broker().image()->find_partition(partition.topic, partition.partition);
  return known != nullptr && known->leader == image().leader;
}

ClaimChecker::Nodes ClaimChecker::eligible_nodes() {
  Nodes nodes = numbers_of(image().isr());
  nodes.merge(numbers_of(image().elr()));
  return nodes;
}

// A history ends with the present state of each replica. It has no rows before the first run.
ClaimChecker::Row ClaimChecker::replica(int node) {
  const auto table = lab_.table("history " + partition_words());
  Row row;
  for (size_t i = table->size(); i > 0 && row["node"] != std::to_string(node); --i) {
    for (const Table::Column& column : table->columns()) row[column.name] = cell_text(column, i - 1);
  }
  if (row.empty()) return {{"role", "unknown"}};
  EXPECT_EQ(row["node"], std::to_string(node));
  return row;
}

void ClaimChecker::add_election_rules() {
  add("{} has no leader", [this](const Gaps& gaps) {
    partition_ = gaps[0];
    EXPECT_EQ(ask("leader " + partition_words()), "");
  });
  add("No replica is sure to have every committed record",
      [this](const Gaps&) { EXPECT_EQ(eligible_nodes(), Nodes()); });
  add("{} eligible", [this](const Gaps& gaps) {
    for (const int node : numbers_in(gaps[0]))
      EXPECT_TRUE(eligible_nodes().contains(node) && responsive_nodes().contains(node)) << node;
  });
  add("A clean election needs {}", [this](const Gaps& gaps) {
    Nodes named;
    for (const std::string& choice : pieces_of(gaps[0], {", or "})) {
      Gaps parts;
      ASSERT_TRUE(matches("node {}, which {}", choice, parts));
      named.insert(std::stoi(parts[0]));
      expect_outage(parts[0], parts[1]);
    }
    EXPECT_EQ(named, eligible_nodes());
  });
  add("Node {}, which {}, still counts as the leader of {}", [this](const Gaps& gaps) {
    partition_ = gaps[2];
    EXPECT_EQ(ask("leader " + partition_words()), gaps[0]);
    expect_outage(gaps[0], gaps[1]);
  });
  add("Node {} counts as the leader of {}, but is not serving it", [this](const Gaps& gaps) {
    partition_ = gaps[1];
    EXPECT_EQ(ask("leader " + partition_words()), gaps[0]);
    EXPECT_NE(replica(leader()).at("role"), "leader");
    EXPECT_FALSE(is_sole_ready_leader() && replica(leader()).at("role") != "failed");
  });
  add("Node {} leads {}", [this](const Gaps& gaps) {
    EXPECT_EQ(gaps[1], partition_);
    EXPECT_EQ(ask("leader " + partition_words()), gaps[0]);
    EXPECT_TRUE(is_sole_ready_leader());
  });
  add("Node {} still believes that it is the leader", [this](const Gaps& gaps) {
    EXPECT_NE(ask("leader " + partition_words()), gaps[0]);
    EXPECT_EQ(replica(std::stoi(gaps[0])).at("role"), "leader");
  });
  for (const char* outage : {"is paused", "was killed", "has no power", "was shut down"})
    add(std::string("Node {} ") + outage, [this, outage](const Gaps& gaps) { expect_outage(gaps[0], outage); });
}

// A follower that the leader does not wait for has had the record, unless it has restarted since.
void ClaimChecker::expect_awaited(const Gaps& gaps, const char* column) {
  const int64_t watermark = offset_of_leader("high_watermark");
  EXPECT_EQ(std::stoll(gaps[0]), watermark);
  EXPECT_GT(offset_of_leader("log_end"), watermark);
  const Nodes awaited = numbers_in(gaps[1]);
  EXPECT_EQ(awaited.contains(leader()), offset_of_leader(column) <= watermark);
  for (const int node : numbers_of(image_of_leader().isr())) {
    const Row row = replica(node);
    const bool has_lost_it = std::stoll(row.at("epoch")) != offset_of_leader("epoch") || row.at("role") != "follower";
    if (awaited.contains(node) || has_lost_it) continue;
    EXPECT_GT(std::stoll(row.at(column)), watermark) << node;
  }
  const Broker& broker = lab_.world().machine(BrokerId(leader())).broker();
  const Replica& own = *BrokerView(broker).replica(partition_named(partition_));
  EXPECT_EQ(own.log().settings().persisted, std::string_view(column) == "synced_end");
  if (own.log().settings().persisted) return;
  own.as_leader()->for_each_lag(own.local_state(), [&](BrokerId node, const PartitionLeader::Lag& lag) {
    const bool lacks_it = lag.records >= own.log_end() - own.high_watermark();
    if (lag.in_sync || awaited.contains(node.value())) {
      EXPECT_EQ(awaited.contains(node.value()), lacks_it) << node.value();
    }
  });
}

void ClaimChecker::add_leader_rules() {
  const auto expect_at_end = [this](const Gaps& gaps) {
    EXPECT_EQ(std::stoll(gaps[0]), offset_of_leader("high_watermark"));
    EXPECT_EQ(std::stoll(gaps[0]), offset_of_leader("log_end"));
  };
  add("The log of {} is empty", [this](const Gaps& gaps) {
    EXPECT_EQ(gaps[0], partition_);
    EXPECT_EQ(rows("log " + partition_words()).size(), 0U);
  });
  add("The high watermark is at {}, the end of the log: every in-sync replica has confirmed all records",
      [this, expect_at_end](const Gaps& gaps) {
        expect_at_end(gaps);
        for (const int node : numbers_of(image_of_leader().isr())) {
          if (replica(node).at("role") != "follower" || !numbers_of(image().isr()).contains(node)) continue;
          EXPECT_GE(std::stoll(replica(node).at("log_end")), std::stoll(gaps[0])) << node;
        }
      });
  add("The high watermark is at {}, the end of the log", expect_at_end);
  add("The high watermark is at {}: the leader is waiting for {} to confirm the next record",
      [this](const Gaps& gaps) { expect_awaited(gaps, "log_end"); });
  add("The high watermark is at {}: the leader is waiting for {} to confirm a sync of the next record",
      [this](const Gaps& gaps) { expect_awaited(gaps, "synced_end"); });
  add("The high watermark is at {}",
      [this](const Gaps& gaps) { EXPECT_EQ(gaps[0], replica(leader()).at("high_watermark")); });
  add("Only {} in sync, which is below min.insync.replicas, so the leader refuses writes with acks=all",
      [this](const Gaps& gaps) {
        EXPECT_EQ(numbers_in(gaps[0]), numbers_of(image_of_leader().isr()));
        EXPECT_LT(image_of_leader().isr().size(), std::stoul(lab_.options().settings.at("min.insync.replicas")));
        EXPECT_LT(image_of_leader().isr().size(), image().replicas().size());
        EXPECT_LE(image().isr().size(), image_of_leader().isr().size());
      });
  add("The leader has yet to learn that the ISR has grown, so it still refuses writes with acks=all",
      [this](const Gaps&) {
        EXPECT_GT(image().isr().size(), image_of_leader().isr().size());
        EXPECT_LT(image_of_leader().isr().size(), std::stoul(lab_.options().settings.at("min.insync.replicas")));
      });
  const auto add_delay = [this](const char* pattern, std::function<bool(BrokerId)> holds) {
    add(pattern, [holds = std::move(holds)](const Gaps& gaps) {
      for (const int node : numbers_in(gaps[0])) EXPECT_TRUE(holds(BrokerId(node))) << node;
    });
  };
  add_delay("{} cut off from the leader", [this](BrokerId node) { return lab_.world().is_cut(node, image().leader); });
  add_delay("{} slow", [this](BrokerId node) { return lab_.world().machine(node).slow_by() > Duration(); });
  add_delay("{} far from the leader", [this](BrokerId node) {
    return lab_.world().world().links().added_latency(node, image().leader) > Duration();
  });
  const auto was_filled = [this](int node) {
    return std::ranges::contains(lab_.recorded_steps(), "full-disk " + std::to_string(node),
                                 &Lab::RecordedStep::resolved);
  };
  add("The leader has found its disk full, and refuses writes",
      [this, was_filled](const Gaps&) { EXPECT_TRUE(was_filled(leader())); });
  add("A follower has reported a full disk, so the leader refuses writes", [this, was_filled](const Gaps&) {
    Nodes followers = numbers_of(image_of_leader().isr());
    followers.erase(leader());
    EXPECT_TRUE(std::ranges::any_of(followers, was_filled));
  });
}

// --- Producers

void ClaimChecker::expect_oldest_without_result(const Gaps& gaps) {
  for (const Row& row : rows("deliveries " + gaps[0])) {
    if (!row.at("acknowledged_ms").empty() || !row.at("error").empty()) continue;
    EXPECT_EQ(row.at("record"), gaps[1]);
    partition_ =
        std::ranges::find(lab_.producers(), gaps[0], &LabProducer::name)->options().topic + "-" + row.at("partition");
    return;
  }
  ADD_FAILURE() << "all records have a result";
}

void ClaimChecker::add_producer_rules() {
  const auto producer = [this](const Gaps& gaps) -> const LabProducer& {
    return *std::ranges::find(lab_.producers(), gaps[0], &LabProducer::name);
  };
  const auto failures = std::make_shared<int64_t>(0);  // of the producer that the last sentence has named
  const auto expect_results = [this, failures](const Gaps& gaps) {
    const std::vector<Row> all = rows("deliveries " + gaps[0]);
    *failures = std::ranges::count_if(all, [](const Row& row) { return !row.at("error").empty(); });
    const auto is_delivered = [](const Row& row) { return !row.at("acknowledged_ms").empty(); };
    EXPECT_EQ(std::stoll(gaps[1]), std::ranges::count_if(all, is_delivered));
    EXPECT_EQ(std::stoll(gaps[1]) + *failures, std::ssize(all));
  };
  add("{} has had no record to send yet",
      [this](const Gaps& gaps) { EXPECT_TRUE(rows("deliveries " + gaps[0]).empty()); });
  add("{} is not waiting for anything: it has an acknowledgement for {}", [=](const Gaps& gaps) {
    EXPECT_NE(producer(gaps).options().producer.acks, 0);
    expect_results(gaps);
  });
  add("{} is not waiting for anything: it has sent {}, and acks=0 asks for no response", [=](const Gaps& gaps) {
    EXPECT_EQ(producer(gaps).options().producer.acks, 0);
    expect_results(gaps);
  });
  for (const char* pattern : {"{} record failed", "{} records failed"})
    add(pattern, [failures](const Gaps& gaps) { EXPECT_EQ(std::stoll(gaps[0]), *failures); });
  add("{} is waiting for the metadata of {}", [this, producer](const Gaps& gaps) {
    EXPECT_EQ(gaps[1], producer(gaps).options().topic);
    EXPECT_EQ(rows("deliveries " + gaps[0]).back().at("partition"), "");
  });
  add("{} has used up buffer.memory, so send() blocks", [this, producer](const Gaps& gaps) {
    EXPECT_FALSE(producer(gaps).producer().has_buffer_space());
    EXPECT_FALSE(sends_.contains(rows("deliveries " + gaps[0]).back().at("record")));
  });
  add("{} is filling a batch that begins with \"{}\", for up to {} ms (linger.ms)", [this, producer](const Gaps& gaps) {
    expect_oldest_without_result(gaps);
    EXPECT_FALSE(sends_.contains(gaps[1]));
    EXPECT_EQ(std::stoll(gaps[2]), producer(gaps).options().producer.linger.ms());
    // The application's send may have waited for metadata or for space before the batch began.
    const auto batches = producer(gaps).producer().batches();
    const auto is_lingering = [&](const auto& batch) {
      return lab_.world().world().clock().now() < batch.created + Duration::from_ms(std::stoll(gaps[2]) + 1);
    };
    EXPECT_TRUE(std::ranges::any_of(batches, is_lingering));
  });
  add("{} has \"{}\" in its buffer", [this](const Gaps& gaps) {
    expect_oldest_without_result(gaps);
    for (const Row& row : rows("log " + partition_words())) EXPECT_NE(row.at("record"), gaps[1]);
  });
  const auto add_retry = [this, producer](const std::string& cause, const std::string& last_error) {
    add("{} has to send \"{}\" again" + cause, [this, producer, last_error](const Gaps& gaps) {
      expect_oldest_without_result(gaps);
      EXPECT_TRUE(sends_.contains(gaps[1]));
      if (producer(gaps).producer().batches().front().partition.text() != partition_) return;
      const std::string text = producer(gaps).producer().last_error_text();
      EXPECT_TRUE(text.contains(gaps.size() > 2 ? gaps[2] : last_error)) << text;
    });
  };
  add_retry("", "");
  add_retry(", because it lost a connection", "connection to it was lost");
  add_retry(", because a request got no response in time", "did not respond");
  add_retry(", because a request failed with {}", "");
  add("{} has sent \"{}\" to node {}, and is waiting for the response", [this, producer](const Gaps& gaps) {
    expect_oldest_without_result(gaps);
    ASSERT_TRUE(sends_.contains(gaps[1]));
    EXPECT_EQ(sends_[gaps[1]].back(), std::stoi(gaps[2]));
    EXPECT_TRUE(producer(gaps).producer().awaits_response());
  });
  add("The leader is node {} now",
      [this](const Gaps& gaps) { EXPECT_EQ(ask("leader " + partition_words()), gaps[0]); });
}

// --- Groups

const LabMember& ClaimChecker::member(const std::string& name) const {
  return **std::ranges::find(lab_.members(), name, [](const auto& each) { return each->name(); });
}

void ClaimChecker::expect_fate(const std::string& name, const std::string& fate) {
  using enum LabMember::State;
  const std::map<std::string, LabMember::State> states{
      {"is paused", paused}, {"was killed", killed}, {"was closed", has_left}, {"has failed", failed}};
  member_ = &member(name);
  EXPECT_EQ(member_->state(), states.at(fate));
}

std::optional<bool> ClaimChecker::counts_as_member() {
  const std::string node = ask("node coordinator");
  if (node.empty() || !lab_.world().machine(BrokerId(std::stoi(node))).running()) return std::nullopt;
  const GroupCoordinator* coordinator = BrokerView(lab_.world().machine(BrokerId(std::stoi(node))).broker()).groups();
  if (coordinator == nullptr) return std::nullopt;
  bool is_found = false;
  const auto look = [&](const std::string&, const auto& known) {
    is_found |= known.client_id == member_->name() || known.client_id.starts_with(member_->name() + "'");
  };
  for_each_member(coordinator->hard_state().consumers.members, group_, look);
  if (const ClassicGroup* classic = coordinator->classic_group(group_)) {
    for (const auto& [id, known] : classic->members) look(id, known);
  }
  return is_found;
}

std::vector<std::string> ClaimChecker::running_owners(const std::string& partition) {
  std::vector<std::string> names;
  for (const auto& each : lab_.members()) {
    const bool runs = each->membership().group == group_ && each->state() == LabMember::State::running;
    if (runs && each->consumer()->owns(partition_named(partition))) names.push_back(each->name());
  }
  return names;
}

std::optional<int64_t> ClaimChecker::position(const std::string& partition) {
  partition_ = partition;
  EXPECT_TRUE(std::ranges::contains(running_owners(partition), member_->name()));
  for (const auto& progress : member_->consumer()->progress()) {
    if (progress.partition.text() == partition && progress.position) return progress.position->value();
  }
  return std::nullopt;
}

// A transaction is unfinished for consumers until its marker is below the high watermark.
std::optional<ClaimChecker::Row> ClaimChecker::first_open_record() {
  const int64_t watermark = offset_of_leader("high_watermark");
  std::vector<Row> open;
  for (const Row& row : rows("log " + partition_words())) {
    if (row.at("kind") == "record") {
      open.push_back(row);
    } else if (std::stoll(row.at("offset")) < watermark) {
      std::erase_if(open, [&](const Row& record) { return record.at("producer") == row.at("producer"); });
    }
  }
  return open.empty() ? std::nullopt : std::optional(open.front());
}

void ClaimChecker::add_member_rules() {
  const auto expect_no_partition = [this](const Gaps&) { EXPECT_TRUE(member_->consumer()->progress().empty()); };
  add("{} starts with the first run", [this](const Gaps&) { EXPECT_FALSE(lab_.world().has_begun()); });
  add("Its last owner, {}, {}", [this](const Gaps& gaps) {
    std::string last;
    for (const Row& row : rows("history group=" + group_)) {
      if (row.at("topic") + "-" + row.at("partition") == partition_ && !row.at("member").empty())
        last = row.at("member");
    }
    EXPECT_EQ(gaps[0], last);
    expect_fate(gaps[0], gaps[1]);
  });
  for (const char* fate : {"is paused", "was killed", "was closed"})
    add(std::string("{} ") + fate, [this, fate](const Gaps& gaps) { expect_fate(gaps[0], fate); });
  add("{} has failed with {}", [this](const Gaps& gaps) {
    expect_fate(gaps[0], "has failed");
    EXPECT_EQ(ask("error " + gaps[0]), gaps[1]);
  });
  add("The group has no coordinator at the moment", [this](const Gaps&) {
    EXPECT_EQ(counts_as_member(), std::nullopt);
    const std::string node = ask("node coordinator");
    EXPECT_TRUE(node.empty() || !lab_.world().machine(BrokerId(std::stoi(node))).ready());
  });
  add("The group does not count it as a member", [this](const Gaps&) { EXPECT_EQ(counts_as_member(), false); });
  add("The group still counts it as a member", [this](const Gaps&) { EXPECT_EQ(counts_as_member(), true); });
  add("The group still counts it as a member, because its session of {} has not timed out", [this](const Gaps& gaps) {
    EXPECT_EQ(counts_as_member(), true);
    const MemberOptions& options = member_->membership().consumer.member;
    const int64_t session_ms = options.classic
                                   ? options.session_timeout.ms()
                                   : std::stoll(lab_.options().settings.at("group.consumer.session.timeout.ms"));
    EXPECT_EQ(std::stoll(gaps[0]) * (gaps[0].ends_with(" ms") ? 1 : 1000), session_ms);
  });
  add("Nobody in the group {} is reading {}", [this](const Gaps& gaps) {
    EXPECT_EQ(gaps[0], group_);
    partition_ = gaps[1];
    EXPECT_TRUE(running_owners(partition_).empty());
  });
  add("{} is reading {}", [this](const Gaps& gaps) {
    for (const std::string& partition : items_of(gaps[1]))
      EXPECT_TRUE(std::ranges::contains(running_owners(partition), gaps[0])) << partition;
  });
  add("{} has no partition", expect_no_partition);
  add("{} has yet to join its group", [this, expect_no_partition](const Gaps& gaps) {
    expect_no_partition(gaps);
    EXPECT_EQ(counts_as_member(), false);
  });
  add("{} is idle: each partition already has a consumer in its group", [this, expect_no_partition](const Gaps& gaps) {
    expect_no_partition(gaps);
    for (const TopicHistory& history : lab_.histories()) {
      if (history.partition().topic != member_->membership().topic) continue;
      EXPECT_FALSE(running_owners(history.partition().text()).empty());
    }
  });
  add("{} is looking up where to start in {}",
      [this](const Gaps& gaps) { EXPECT_EQ(position(gaps[1]), std::nullopt); });
  add("{} is at the high watermark of {}, so it has nothing more to read", [this](const Gaps& gaps) {
    EXPECT_EQ(items_of(gaps[1]).size(), member_->consumer()->progress().size());
    for (const std::string& partition : items_of(gaps[1])) {
      const std::optional<int64_t> next = position(partition);
      EXPECT_EQ(next, offset_of_leader("high_watermark"));
    }
  });
  add("{} is at offset {} of {}, where an unfinished transaction begins, and read_committed stops there",
      [this](const Gaps& gaps) {
        EXPECT_EQ(position(gaps[2]), std::stoll(gaps[1]));
        EXPECT_TRUE(member_->membership().consumer.fetcher.read_committed);
        EXPECT_EQ(first_open_record().value_or(Row())["offset"], gaps[1]);
      });
  add("{} is at offset {} of {}, and the high watermark is at {}", [this](const Gaps& gaps) {
    EXPECT_EQ(position(gaps[2]), std::stoll(gaps[1]));
    EXPECT_EQ(offset_of_leader("high_watermark"), std::stoll(gaps[3]));
  });
  add("{} is at offset {} of {}", [this](const Gaps& gaps) { EXPECT_EQ(position(gaps[2]), std::stoll(gaps[1])); });
}

// --- What members do with their records

void ClaimChecker::add_work_rules() {
  // The first record of `what`, which is "order 4" in quotes, and perhaps "and 2 more".
  const auto first_of = [](const std::string& what) { return what.substr(1, what.rfind('"') - 1); };
  const auto delivery_of = [this](const std::string& value) {
    for (const LabProducer& producer : lab_.producers()) {
      for (const Row& row : rows("deliveries " + producer.name())) {
        if (row.at("record") == value) return row;
      }
    }
    return Row();
  };
  const auto was_handled = [this](const std::string& value) {
    return std::ranges::contains(member_->processed(), value, &LabMember::ProcessedRecord::value);
  };
  const auto commit_mode = [this] { return static_cast<const LabWorker*>(member_)->options().commit; };
  add("{} is processing \"{}\" from {}, and takes {} ms per record", [this, delivery_of](const Gaps& gaps) {
    EXPECT_EQ(gaps[2], member_->membership().topic + "-" + delivery_of(gaps[1])["partition"]);
    const auto has_that_time = [&](const auto& step) { return step.line.contains("record_ms=" + gaps[3]); };
    EXPECT_TRUE(std::ranges::any_of(lab_.recorded_steps(), has_that_time));
  });
  add("{} has read {}", [this, first_of](const Gaps& gaps) { EXPECT_TRUE(sends_.contains(first_of(gaps[1]))); });
  add("{} has committed its offset past {}, but has not written its output", [=, this](const Gaps& gaps) {
    EXPECT_EQ(commit_mode(), LabWorker::Commit::first);
    const Row delivery = delivery_of(first_of(gaps[1]));
    if (delivery.at("offset").empty() || counts_as_member() != true) return;
    std::string committed;
    for (const Row& row : rows("history group=" + group_)) {
      if (row.at("partition") == delivery.at("partition")) committed = row.at("committed");
    }
    EXPECT_GT(std::stoll(committed), std::stoll(delivery.at("offset")));
  });
  add("{} is writing its output for {}", [=](const Gaps& gaps) { EXPECT_TRUE(was_handled(first_of(gaps[1]))); });
  add("{} has written its output for {}, but has not finished its commit", [=, this](const Gaps& gaps) {
    EXPECT_NE(commit_mode(), LabWorker::Commit::first);
    EXPECT_TRUE(sends_.contains("invoice for " + first_of(gaps[1])));
  });

  const auto transaction_state = [this] {
    const std::vector<Row> history = rows("history transaction=" + member_->name());
    return history.empty() ? "none" : history.back().at("state");
  };
  add("Transactions have no coordinator at the moment", [this](const Gaps&) {
    const Broker* broker = lab_.world().leader_of({std::string(kTransactionStateTopic), PartitionIndex(0)});
    EXPECT_TRUE(broker == nullptr || BrokerView(*broker).transactions() == nullptr);
  });
  add("{} has no open transaction", [transaction_state](const Gaps&) { EXPECT_EQ(transaction_state(), "none"); });
  for (const char* state : {"open", "committing", "committed", "aborting", "aborted"}) {
    add(std::string("The latest transaction of {} is ") + state,
        [transaction_state, state](const Gaps&) { EXPECT_EQ(transaction_state(), state); });
  }
  add("In {}, read_committed consumers stop at its first record, offset {} (the last stable offset)",
      [this](const Gaps& gaps) {
        partition_ = gaps[0];
        EXPECT_EQ(first_open_record().value_or(Row())["offset"], gaps[1]);
      });
}

}  // namespace ottla::sim
