#include "core/sim/lab/recording/recording.h"

#include <algorithm>
#include <utility>

#include "core/sim/lab/step.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

namespace {

struct DifferenceNote {
  const char* id;
  Layer layer;
  const char* anchor;  // in docs/reference/differences.md
  const char* text;
};

// In the order of KafkaDifference.
constexpr DifferenceNote kDifferenceNotes[] = {
    {"pushed-records", Layer::replication, "missing-features",
     "Ottla's leader pushes records to its followers. Kafka's followers fetch them."},
    {"pushed-metadata", Layer::quorum, "missing-features",
     "Ottla's controller pushes metadata to the other nodes. Kafka's nodes fetch it."},
    {"refused-port", Layer::replication, "cluster-and-settings",
     "Ottla gives up on a node as soon as its port refuses connections. Kafka waits until the node's session has "
     "expired, which takes 9 s by default."},
    {"broker-session", Layer::replication, "defaults",
     "By default, Ottla gives up on a silent node after 1.5 s, and Kafka after 9 s."},
    {"replica-lag", Layer::replication, "defaults",
     "By default, Ottla's leader removes a stalled follower from the ISR after 3 to 9 s, and Kafka's after 30 s."},
    {"election-timeout", Layer::quorum, "cluster-and-settings",
     "Ottla's voters notice a dead controller when its port refuses connections, and take turns to campaign. Kafka's "
     "wait for controller.quorum.fetch.timeout.ms, which is 2 s by default."},
    {"preferred-leader", Layer::replication, "defaults",
     "By default, Ottla returns the leadership to the preferred replica within 5 s, and Kafka within 5 minutes."},
    {"quick-rebalance", Layer::groups, "groups",
     "During a rebalance, Ottla asks the members for a heartbeat every 500 ms, unless the interval is set. Kafka keeps "
     "its 5 s, so partitions take longer to move."},
};

// "order 17" and "invoice for order 17" have the label 17.
std::string_view record_label(std::string_view value) { return value.substr(value.rfind(' ') + 1); }

}  // namespace

const char* name_of(Layer layer) {
  constexpr const char* kNames[] = {"steps",  "metadata", "batches", "produce", "replication",
                                    "quorum", "disk",     "fetch",   "groups",  "transactions"};
  return kNames[static_cast<size_t>(layer)];
}

std::string node_text(BrokerId node) { return "node " + std::to_string(node.value()); }

std::string capitalized(std::string text) {
  if (!text.empty() && text[0] >= 'a' && text[0] <= 'z') text[0] = static_cast<char>(text[0] - 'a' + 'A');
  return text;
}

void Recording::advance_to(Duration now) {
  now = rounded_up(now);
  if (now == now_) return;
  write_changes();
  now_ = now;
}

void Recording::write_changes() {
  if (state_.has_changed()) add(changes_, std::vector<JsonText>{now_, state_.take_patch()});
}

void Recording::add(std::vector<JsonText>& list, JsonText item) {
  add_size(item.text().size() + 1);
  list.push_back(std::move(item));
}

RecordNumber Recording::record_number(std::string_view value) {
  if (const auto found = numbers_.find(value); found != numbers_.end()) return found->second;
  const RecordNumber number = std::ssize(values_) + 1;
  values_.push_back(&numbers_.emplace(value, number).first->first);
  record(number).set("label", record_label(value));
  record(number).set("value", value);
  return number;
}

std::string Recording::records_text(const std::vector<RecordNumber>& numbers) const {
  constexpr size_t kListedMax = 4;
  const auto label = [this](RecordNumber number) { return std::string(record_label(value_of(number))); };
  const std::string& first = value_of(numbers.front());
  const std::string noun = first.starts_with("invoice") ? "invoice" : "record";
  if (numbers.size() == 1) return noun + " " + label(numbers.front());
  const bool is_range = std::ranges::adjacent_find(numbers, [](auto a, auto b) { return b != a + 1; }) == numbers.end();
  if (is_range && numbers.size() > 2) return noun + "s " + label(numbers.front()) + " to " + label(numbers.back());
  if (numbers.size() > kListedMax) return std::to_string(numbers.size()) + " " + noun + "s";
  std::vector<std::string> labels;
  for (const RecordNumber number : numbers) labels.push_back(label(number));
  return noun + "s " + join_list(labels);
}

void Recording::add_event(const char* kind, Layer layer, Tone tone, const std::string& text) {
  constexpr const char* kTones[] = {"neutral", "good", "bad"};
  add(events_, JsonFields()
                   .add("at", now_)
                   .add("kind", kind)
                   .add("layer", name_of(layer))
                   .add("tone", kTones[static_cast<size_t>(tone)])
                   .add("text", text + "."));
}

void Recording::add_note(KafkaDifference difference) {
  if (!noted_.insert(difference).second) return;
  const DifferenceNote& note = kDifferenceNotes[static_cast<size_t>(difference)];
  add(notes_, JsonFields()
                  .add("at", now_)
                  .add("id", note.id)
                  .add("layer", name_of(note.layer))
                  .add("text", note.text)
                  .add("anchor", note.anchor));
}

void Recording::finish(JsonFields& result) {
  write_changes();
  result.add_list("changes", changes_).add_list("events", events_).add_list("notes", notes_);
}

}  // namespace ottla::sim
