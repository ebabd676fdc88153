#include "core/sim/world/invariants/tiering_invariants.h"

#include <algorithm>

#include "core/foundation/base/crc32c.h"
#include "core/protocol/record/control_records.h"
#include "core/replication/replica/replica.h"
#include "core/sim/world/invariants/stored_replica.h"
#include "core/storage/remote/rules.h"

namespace ottla::sim {
namespace {

std::string at_offset(Offset offset) { return "offset " + std::to_string(offset.value()); }

std::optional<UploadId> upload_of_key(std::string_view key) {
  const std::string_view name = key.substr(key.rfind('/') + 1);
  const std::optional<remote::ObjectId> object = remote::parse_object_name(name);
  return object.has_value() ? object->upload : remote::parse_root_name(name);
}

// This repeats rule 4, so that a mistake in the broker's version does not hide itself.
bool is_superseded(const UploadId& upload, const RemoteLog& log) {
  return upload.version <= log.version() && upload.end <= log.end();
}

}  // namespace

TieringInvariants::TieringInvariants(World& world, const ClusterMonitor& monitor, Invariants& invariants)
    : world_(world), monitor_(monitor), invariants_(invariants), last_turns_(world.machine_count()) {
  world.bucket().observe(std::bind_front(&TieringInvariants::check_request, this));
}

const TieringInvariants::History* TieringInvariants::find(const TopicPartition& partition) const {
  const auto found = live_.find(partition);
  return found == live_.end() ? nullptr : found->second;
}

void TieringInvariants::report(const History& history, const std::string& what) {
  invariants_.report_violation(history.name.text() + ": " + what);
}

void TieringInvariants::observe(size_t node) {
  last_turns_[node] = world_.clock().now();
  if (image_ != monitor_.newest_image()) take_newest_image();
  for (const auto& [name, history] : live_) check_replica(node, *history);
}

// --- Commits

void TieringInvariants::take_newest_image() {
  image_ = monitor_.newest_image();
  live_.clear();
  image_->for_each_remote_log([&](const RemoteLogPtr& log) {
    // An attached topic may follow a root that its owner has never committed.
    if (log->topic != log->folder.topic) return true;
    History& history = histories_[log->folder.path()];
    if (const TopicImage* topic = image_->find_topic(log->topic)) history.name = {topic->name, log->index};
    if (history.log != log) take_record(history, log);
    if (!log->is_tombstone()) live_[history.name] = &history;
    return true;
  });
}

void TieringInvariants::take_record(History& history, const RemoteLogPtr& log) {
  const RemoteLogPtr before = std::exchange(history.log, log);
  if (world_.trace().on() && (before == nullptr || *before != *log)) {
    world_.trace().record("the metadata", history.name.text() + " is " + std::string(text(log->state)) + " in " +
                                              log->folder.path() + ", from " + at_offset(log->start) + ", with root " +
                                              remote::upload_name(log->root.upload) + " " + log->halt_reason);
  }
  if (before != nullptr && log->start < before->start)
    report(history, "the log start fell to " + at_offset(log->start));
  if (before != nullptr && log->end() < before->end())
    report(history, "the remote end fell to " + at_offset(log->end()));
  if (history.taken_over_at.has_value() && log->version() > *history.taken_over_at + remote::kTakeOverVersionStep) {
    history.taken_over_at.reset();
    ++counts_["halted partitions resumed"];
  }
  // One round may have listed the roots before the take-over.
  if (history.taken_over_at.has_value() && log->version() > *history.taken_over_at + 1)
    report(history, "it keeps uploading to a folder that another cluster has taken over");
  if (log->is_halted() && !history.taken_over_at.has_value() &&
      !(history.gap_end > log->upload_offset() && invariants_.exempt(Exemption::halt_for_failed_upload)))
    report(history, "it is halted, though nobody has changed its folder: " + log->halt_reason);
  if (log->state == RemoteLogState::emptying)
    history.emptying_since = std::min(history.emptying_since, world_.clock().now());
  // A topic may be deleted before any node has had it in an image.
  if (history.name.topic.empty()) return;
  // To turn tiering off deletes the records that are only in the bucket.
  if (log->is_tombstone() && (before == nullptr || !before->is_tombstone()))
    invariants_.delete_requested(history.name, log->upload_offset());
  if (log->version() == 0 || (history.root != nullptr && history.root->upload == log->root.upload)) return;
  auto root = remote::decode_root(log->folder, log->root.upload,
                                  read(history, remote::root_key(log->folder, log->root.upload)));
  if (!root.ok() || root->summary() != log->root)
    return report(history, "the committed root is not that of its record");
  history.root = std::make_shared<const remote::Root>(std::move(*root));
  const remote::IndexPage& entries = history.root->entries;
  Offset covered = entries.empty() ? log->start : std::min(entries.front().start, log->start);
  for (const remote::IndexEntry& entry : entries) covered = entry.start == covered ? entry.end : covered;
  if (covered < log->end()) report(history, "the committed root does not lead to " + at_offset(covered));
  check_entries(history, entries);
  check_pending_markers(history);
  if (history.root->start > Offset(0)) ++counts_["roots with a raised start"];
}

// The root must list exactly the transactions whose last batch it has, and whose marker it lacks.
void TieringInvariants::check_pending_markers(const History& history) {
  const remote::Root& root = *history.root;
  size_t count = 0;
  for (const auto& [producer, batches] : history.undecided) {
    const auto pending = root.pending_markers.find(producer);
    if (batches.empty()) continue;
    const auto& [base, is_hidden] = *batches.rbegin();
    if (pending == root.pending_markers.end() ? base >= root.start : pending->second.commits == is_hidden)
      return report(history, "the root lacks the outcome of the transaction at " + at_offset(base));
    count += pending == root.pending_markers.end() ? 0 : 1;
  }
  if (count < root.pending_markers.size()) report(history, "the root has a pending marker for a finished transaction");
  if (count > 0) ++counts_["roots with pending markers"];
}

BytesView TieringInvariants::read(const History& history, const std::string& key, int64_t position, int64_t length) {
  const auto found = world_.bucket().objects().find(key);
  if (found == world_.bucket().objects().end() || position + length > std::ssize(found->second)) {
    report(history, "the committed object " + key + " is not in the bucket");
    return {};
  }
  const BytesView rest = found->second.view().from(static_cast<size_t>(position));
  return length < 0 ? rest : rest.first(static_cast<size_t>(length));
}

remote::IndexPage TieringInvariants::read_page(const History& history, const remote::IndexEntry& entry) {
  auto page = remote::decode_page(entry, read(history, remote::object_key(history.log->folder, entry.object)));
  if (page.ok()) return std::move(*page);
  report(history, "the page for " + at_offset(entry.start) + " is malformed");
  return {};
}

void TieringInvariants::check_entries(History& history, const remote::IndexPage& entries) {
  for (const remote::IndexEntry& entry : entries) {
    Offset& checked = history.objects.try_emplace(entry.object, 0).first->second;
    if (checked >= entry.end) continue;
    checked = entry.end;
    if (entry.level > 0) {
      if (entry.level > 1) ++counts_["pages of pages"];
      check_entries(history, read_page(history, entry));
      continue;
    }
    const std::string key = remote::object_key(history.log->folder, entry.object);
    const auto block = remote::decode_block(entry, read(history, key, entry.position, entry.length));
    if (!block.ok()) return report(history, "the block at " + at_offset(entry.start) + " is malformed");
    check_block(history, entry, *block);
  }
}

void TieringInvariants::check_block(History& history, const remote::IndexEntry& entry, const remote::Block& block) {
  ++counts_["blocks committed"];
  invariants_.observe(
      {.partition = history.name, .position = block.start, .high_watermark = block.end, .records = block.batches});
  // Records that were deleted before their upload may have had markers among them.
  if (std::exchange(history.checked_end, block.end) != block.start) history.undecided.clear();
  Offset next = block.start;
  for (BytesView rest = block.batches; !rest.empty();) {
    const BatchView batch = BatchView::first_of(rest).value();
    rest = rest.from(batch.size());
    const Offset base = batch.base_offset();
    if (base > next || batch.record_count() == 0) return report(history, "the bucket lacks " + at_offset(next));
    next = batch.next_offset();
    const uint32_t crc = crc32c(batch.bytes());
    if (history.batches.try_emplace(base, crc).first->second != crc)
      return report(history, "the bucket has had another batch at " + at_offset(base));
    bool aborts = false;
    RecordIterator records(batch, scratch_);
    for (RecordView record; records.next(record).value_or(false);) {
      history.timestamps[record.offset()] = record.timestamp();
      if (record.timestamp() > entry.largest_timestamp)
        report(history, "the index hides the time of " + at_offset(base));
      aborts = batch.attributes().control() && read_control_key(*record.key()).value() == ControlRecordType::abort;
    }
    if (!batch.attributes().transactional()) continue;
    std::map<Offset, bool>& undecided = history.undecided[batch.producer_id()];
    if (!batch.attributes().control()) {
      undecided[base] = std::ranges::any_of(block.aborted, [&](const AbortedTransaction& aborted) {
        return aborted.producer_id == batch.producer_id() && aborted.first_offset <= base &&
               base <= aborted.last_offset;
      });
      continue;
    }
    for (const auto& [offset, is_hidden] : std::exchange(undecided, {})) {
      if (aborts) ++counts_["aborted batches in the bucket"];
      if (is_hidden == aborts) continue;
      report(history, std::string("the bucket ") + (aborts ? "shows the aborted" : "hides the committed") +
                          " batch at " + at_offset(offset));
    }
  }
}

// --- Replicas

void TieringInvariants::check_replica(size_t node, History& history) {
  const BrokerId id = world_.id_of(node);
  const RemoteLog& log = *history.log;
  const Replica* replica = world_.machine(node).broker().replica(*image_->find_topic(log.topic), log.index);
  const RemoteLog* known = replica == nullptr ? nullptr : replica->remote().get();
  if (known != nullptr && known->is_halted() && known->state == RemoteLogState::owned) {
    history.halted_since.try_emplace(id, world_.clock().now());
  } else {
    history.halted_since.erase(id);
  }
  if (replica == nullptr) return;
  if (known != nullptr && replica->bucket_verdict() != remote::LogVerdict::keep) {
    invariants_.restored_from_bucket(history.name, known->upload_offset());
    counts_["logs restarted at the upload offset"] = 1;
  }
  if (!replica->ready()) return;
  const Offset start = replica->local_start();
  // A power cut takes the unsynced records below the local start without a trace. So does a restart within one turn.
  const Offset synced_end = replica->log().durability.synced_end();
  const Offset synced_before = std::exchange(history.synced_ends.try_emplace(id, synced_end).first->second, synced_end);
  if (start > synced_end || (replica->is_leader() && start > synced_before))
    invariants_.restored_from_bucket(history.name, std::min(start, log.upload_offset()));
  if (start > log.upload_offset()) history.gap_end = std::max(history.gap_end, start);
  if (start > log.upload_offset() &&
      !(switched_.contains(history.name.topic) && invariants_.may_start_at(history.name, start))) {
    report(history, SimTrace::name(id) + " has deleted the records below " + at_offset(start) +
                        ", but the bucket has them only up to " + at_offset(log.upload_offset()));
  }
  if (known != nullptr && replica->is_leader() && replica->high_watermark() < known->upload_offset())
    report(history, SimTrace::name(id) + " leads with a high watermark below the upload offset");
}

void TieringInvariants::check_replicas() {
  for (const auto& [name, history] : live_) {
    for (const BrokerId id : monitor_.find(name)->isr()) {
      SimMachine& machine = world_.machine_of(id);
      const Replica* replica =
          machine.ready() ? machine.broker().replica(*image_->find_topic(name.topic), name.partition) : nullptr;
      if (replica == nullptr || !replica->ready()) continue;
      if (replica->local_start() > history->log->start) ++counts_["replicas with history only in the bucket"];
      for (const auto& [base, crc] : read_stored_replica(machine, name)) {
        if (base < replica->local_start() || base >= history->log->end()) continue;
        const auto uploaded = history->batches.find(base);
        if (uploaded != history->batches.end() ? uploaded->second == crc : base < history->log->start) continue;
        return report(*history, SimTrace::name(id) + " and the bucket have different batches at " + at_offset(base));
      }
    }
  }
}

// --- Requests

bool TieringInvariants::leads_to(const History& history, const remote::ObjectId& object) {
  const auto known = history.objects.find(object);
  if (known == history.objects.end()) return false;
  remote::IndexPage page;
  for (const remote::IndexPage* entries = &history.root->entries;; entries = &page) {
    const auto entry = remote::find_entry(*entries, known->second - 1);
    if (entry == entries->end()) return false;
    if (entry->object == object || entry->level == 0) return entry->object == object;
    page = read_page(history, *entry);
  }
}

void TieringInvariants::check_request(BucketOperation operation, const std::string& key) {
  if (operation != BucketOperation::put && operation != BucketOperation::remove) return;
  const auto found = histories_.find(std::string_view(key).substr(0, key.find('/', key.find('/') + 1)));
  if (found == histories_.end()) return invariants_.report_violation("no record has the folder of " + key);
  History& history = found->second;
  const RemoteLog& log = *history.log;
  // A broker needs some turns to end the jobs that were running.
  constexpr Duration kHaltTime = Duration::from_s(1);
  for (const auto& [id, since] : history.halted_since) {
    if (!log.is_tombstone() && world_.machine_of(id).bucket_jobs().is_in_step() &&
        last_turns_[World::index_of(id)] > since + kHaltTime)
      report(history, SimTrace::name(id) + " changes " + key + " while the partition is halted");
  }
  if (operation == BucketOperation::put) {
    history.last_put = world_.clock().now();
    return;
  }
  if (log.state == RemoteLogState::emptying && !history.taken_over_at.has_value()) return;
  const std::optional<remote::ObjectId> object = remote::parse_object_name(key.substr(key.rfind('/') + 1));
  const UploadId upload = upload_of_key(key).value();
  if (object.has_value() ? leads_to(history, *object) : upload == log.root.upload)
    report(history, "the committed object " + key + " is deleted");
  if (!is_superseded(upload, log)) report(history, key + " is deleted, though its upload is ahead of the record");
  ++counts_[object.has_value() ? "objects swept" : "roots swept"];
}

bool TieringInvariants::take_over_elsewhere(const TopicPartition& partition, Prng& prng) {
  const auto found = live_.find(partition);
  History* history = found == live_.end() ? nullptr : found->second;
  if (history == nullptr || history->root == nullptr || history->taken_over_at.has_value()) return false;
  remote::Root root = *history->root;
  history->taken_over_at = root.upload.version;
  root.upload.version += remote::kTakeOverVersionStep;
  prng.fill(root.upload.nonce.bytes);
  root.object_count = 0;
  world_.trace().record("another cluster", "takes over the folder of " + partition.text());
  world_.bucket().objects()[remote::root_key(root.folder, root.upload)] = remote::encode_root(root);
  return true;
}

// --- The end

std::string TieringInvariants::find_garbage(const History& history) {
  const RemoteLog& log = *history.log;
  const std::vector<std::string> keys = world_.bucket().keys(log.folder.path() + "/");
  if (log.is_tombstone()) {
    if (keys.empty() || history.taken_over_at.has_value()) return {};
    const bool is_late = history.last_put + BucketFaults().late_max >= history.emptying_since;
    return is_late && invariants_.exempt(Exemption::put_after_deletion) ? "" : keys.front();
  }
  std::set<UploadId> used{log.root.upload};
  for (const auto& [object, end] : history.objects) {
    if (!used.contains(object.upload) && leads_to(history, object)) used.insert(object.upload);
  }
  for (const std::string& key : keys) {
    const UploadId upload = upload_of_key(key).value();
    const bool is_used = key.contains("/roots/") ? upload == log.root.upload : used.contains(upload);
    if (!is_used && (upload.end < log.end() || is_superseded(upload, log))) return key;
  }
  return {};
}

std::string TieringInvariants::unfinished_work() {
  std::string left;
  for_each_partition_of(*image_, [&](const TopicPartition& name, const PartitionImage& partition) {
    const TopicImage& topic = *image_->find_topic(name.topic);
    if (!left.empty() || !image_->is_tiered(topic) || partition.leader == kNoBroker) return;
    SimMachine& machine = world_.machine_of(partition.leader);
    const Replica* leader = machine.ready() ? machine.broker().replica(topic, name.partition) : nullptr;
    const RemoteLogPtr log = image_->remote_log(topic.id, name.partition);
    if (log == nullptr || leader == nullptr || !leader->ready()) {
      left = name.text() + " has no remote log or no leader";
    } else if (log->is_halted() || (find(name) != nullptr && find(name)->taken_over_at.has_value())) {
      left = name.text() + " does not halt, or does not resume: " + log->halt_reason;
    } else if (log->upload_offset() < leader->last_stable_offset()) {
      left = name.text() + " is not uploaded from " + at_offset(log->upload_offset());
    } else if (log->root.start < log->start) {
      left = name.text() + " gets no root with its log start";
    }
  });
  image_->for_each_tombstone([&](const RemoteLogPtr& log) {
    left = "the tombstone of " + log->folder.path() + " stays";
    return false;
  });
  if (left.empty() && world_.bucket().late_count() > 0) left = "a late put has yet to arrive";
  for (auto at = histories_.begin(); left.empty() && at != histories_.end(); ++at) {
    const PartitionImage* partition = monitor_.find(at->second.name);
    if (!at->second.log->is_tombstone() && partition->leader == kNoBroker) continue;
    if (const std::string key = find_garbage(at->second); !key.empty())
      left = at->second.name.text() + " leaves the garbage " + key;
  }
  return left;
}

}  // namespace ottla::sim
