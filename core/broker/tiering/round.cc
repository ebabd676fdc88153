#include "core/broker/tiering/round.h"

#include "core/broker/partitions/cold_reads.h"
#include "core/foundation/io/memory_file.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/foundation/model/settings.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/control_records.h"
#include "core/replication/replica/replica.h"
#include "core/storage/remote/rules.h"

namespace ottla {
namespace {

RemoteRound::Outcome refusal(ErrorCode error) {
  return {.error = "the controller has refused the commit: " + std::string(error_name(error))};
}

// A take-over with a shorter retention than the source's would delete the difference at once.
std::string find_shorter_retention(const remote::TopicDescription& own, const remote::TopicDescription& source) {
  const auto limit = [](const remote::TopicDescription& topic, std::string_view name) {
    const auto found = std::ranges::find(topic.settings, name, [](const auto& each) { return each.first; });
    const int64_t value = found == topic.settings.end() ? 0 : read_integer(found->second).value_or(0);
    return value < 0 ? INT64_MAX : value;
  };
  for (const std::string_view name : {settings::kRetentionMs.name, settings::kRetentionBytes.name}) {
    const int64_t needed = limit(source, name);
    if (limit(own, name) >= needed) continue;
    return "the take-over waits until the topic has its source's " + std::string(name) + "=" +
           std::to_string(needed == INT64_MAX ? -1 : needed);
  }
  return {};
}

// Returns the markers of the root's unfinished transactions from its end on, as many as fit below `end`. A batch without
// records takes the remaining offsets.
Bytes make_pending_markers(const remote::Root& root, Offset end, LeaderEpoch epoch) {
  const Timestamp time = std::max(root.entries.back().largest_timestamp, Timestamp::from_ms(0));
  BatchBuilder builder;
  BytesBuffer out;
  Offset next = root.upload.end;
  for (const auto& [producer, pending] : root.pending_markers) {
    if (next == end) break;
    const ControlRecordType type = pending.commits ? ControlRecordType::commit : ControlRecordType::abort;
    append_transaction_end({type, {}, producer, pending.producer_epoch, time, next, epoch}, builder, out);
    next = next + 1;
  }
  if (next < end) out.append(make_empty_batch(end));
  return out.freeze();
}

}  // namespace

RemoteRound::RemoteRound(TieringContext& context, const Replica& leader, Offset end, remote::TopicDescription topic,
                         std::function<void()> on_ended)
    : context_(context),
      log_(leader.number()),
      epoch_(leader.leader_epoch()),
      record_(leader.remote()),
      planned_end_(end),
      topic_(std::move(topic)),
      on_ended_(std::move(on_ended)) {
  context_.rounds.insert(log_);
  run(std::make_unique<remote::InspectFolder>(*context_.bucket, record_, context_.reader.find_root(*record_)),
      &RemoteRound::on_inspected);
}

template <class J>
void RemoteRound::run(std::unique_ptr<J> job, void (RemoteRound::*then)(J&), size_t memory_size) {
  if (job_count_++ == 0) progress_at_ = context_.broker.now;
  const auto done = [this, then](J& ended) {
    --job_count_;
    progress_at_ = context_.broker.now;
    if constexpr (std::is_base_of_v<remote::BucketJob, J>) {
      if (ended.error().has_value()) return end({.error = ended.error()->text});
    }
    (this->*then)(ended);
  };
  context_.run(*lifetime_, std::move(job), done, memory_size);
}

void RemoteRound::end(Outcome outcome) {
  lifetime_.reset();
  root_.reset();
  common_batch_.reset();
  job_count_ = 0;
  outcome_ = std::move(outcome);
  on_ended_();
}

Replica* RemoteRound::leader() {
  Replica* replica = context_.find_leader(log_, epoch_);
  const RemoteLog* now = replica == nullptr ? nullptr : replica->remote().get();
  if (now != nullptr && now->folder == record_->folder && now->root == record_->root && now->state == record_->state) {
    record_ = replica->remote();
    return replica;
  }
  end({.is_outdated = true});
  return nullptr;
}

// --- The inspection

void RemoteRound::on_inspected(remote::InspectFolder& job) {
  const Replica* replica = leader();
  if (replica == nullptr) return;
  roots_ = job.roots();
  if (record_->state == RemoteLogState::owned) return inspect_owned(*replica, job.root());
  if (job.root() == nullptr && record_->version() > 0) return set_halt_reason("its folder has no complete root");
  newest_ = job.root();
  newest_start_ = std::max(record_->start, job.log_start());
  if (!record_->is_read_only()) return confirm_leadership();
  // A source grows, and turns tiering off and on, as a whole. So only the first partition watches its folders while
  // nothing is uploaded. The count in a root proves nothing, because the source may be lost before all roots have it.
  const bool is_first = record_->index == PartitionIndex(0);
  const bool may_have_grown = newest_ != nullptr && newest_->topic.partition_count > topic_.partition_count;
  const bool may_be_replaced = newest_ == nullptr || record_->state == RemoteLogState::claiming ||
                               (is_first && newest_->upload == record_->root.upload);
  if (!may_be_replaced && !may_have_grown) return follow_source("");
  run(std::make_unique<remote::CompareFolders>(*context_.bucket, record_->folder,
                                               roots_.empty() ? UploadId() : roots_.back(), is_first || may_have_grown),
      &RemoteRound::on_folders_compared);
}

void RemoteRound::on_folders_compared(remote::CompareFolders& job) {
  if (leader() == nullptr) return;
  if (job.partition_count() > topic_.partition_count)
    return follow_source("its source has grown to " + std::to_string(job.partition_count()) + " partitions");
  follow_source(job.has_newer_folder() ? "its source has begun a new folder" : "");
}

void RemoteRound::follow_source(std::string change) {
  const bool is_attached = record_->state == RemoteLogState::attached;
  if (change.empty() && is_attached && newest_ == nullptr)
    change = "the bucket has nothing of it, because its folder is lost or was not written yet";
  if (change.empty() && !is_attached && newest_ != nullptr) change = find_shorter_retention(topic_, newest_->topic);
  if (is_attached) return adopt(std::move(change));
  change.empty() ? confirm_leadership() : set_halt_reason(std::move(change));
}

// A deposed leader may have listed its successor's root, and would halt the partition with one that is further ahead. So
// a commit that changes nothing first proves that this broker still led after the listing.
void RemoteRound::confirm_leadership() {
  const auto confirmed = [this](ErrorCode error) {
    if (error != ErrorCode::none) return end(refusal(error));
    if (const Replica* current = leader()) compare_logs(*current);
  };
  context_.commit(*lifetime_, {RemoteLogChange::Kind::set_halt_reason, *record_, epoch_, record_->version()},
                  confirmed);
}

void RemoteRound::inspect_owned(const Replica& replica, const remote::RootPtr& committed) {
  const std::optional<std::string> foreign = remote::find_foreign_change(*record_, roots_, replica.local_start());
  if (foreign.has_value() || record_->is_halted()) return set_halt_reason(foreign.value_or(""));
  // A leader that did not know of the tiering yet has deleted these records, as retention does.
  if (replica.local_start() > record_->upload_offset()) {
    RemoteLog changed = *record_;
    changed.start = replica.local_start();
    return commit(RemoteLogChange::Kind::raise_start, std::move(changed));
  }
  if (committed != nullptr) context_.reader.replace_root(*record_, committed);
  const Offset from = record_->upload_offset();
  const bool is_root_current =
      committed != nullptr && committed->start == record_->start && record_->root.topic_crc == topic_.crc();
  if (is_root_current && planned_end_ <= from) return end({.own_roots = std::move(roots_)});
  begin_root(committed, from, std::max(from, planned_end_), record_->version() + 1);
  continue_upload();
}

void RemoteRound::adopt(std::string source_change) {
  RemoteLog changed = *record_;
  changed.halt_reason = std::move(source_change);
  if (newest_ == nullptr) {
    if (changed == *record_ && !record_->is_unexplored()) return end({.is_source_empty = true});
    changed.root.upload.nonce = Uuid::random(*context_.broker.entropy);
    return commit(RemoteLogChange::Kind::adopt, std::move(changed));
  }
  const bool is_new = remote::should_adopt(*record_, newest_->upload);
  if (!is_new && newest_start_ == record_->start) return set_halt_reason(std::move(changed.halt_reason));
  if (is_new) changed.root = newest_->summary();
  changed.start = newest_start_;
  commit(RemoteLogChange::Kind::adopt, std::move(changed), is_new ? newest_ : nullptr);
}

// A halted partition has kept taking writes. They continue the folder's history after a rollback of the metadata, and
// contradict it if another cluster has owned the folder meanwhile. The last batch that both have tells which.
void RemoteRound::compare_logs(const Replica& replica) {
  foreign_ = record_->foreign;
  if (record_->is_read_only() || newest_ == nullptr ||
      newest_->upload.end <= std::max(replica.local_start(), newest_start_))
    return take_over(replica);
  const Offset common_end = std::min(replica.log_end(), newest_->upload.end);
  foreign_ = {common_end, newest_->upload.end};
  if (common_end > std::max(replica.local_start(), newest_start_)) {
    return run(std::make_unique<remote::LoadBlocks>(*context_.bucket, record_, remote::entries_of(newest_),
                                                    common_end - 1, static_cast<int64_t>(limits::kRemoteBlockSizeMax)),
               &RemoteRound::on_block_loaded);
  }
  foreign_.start = std::min(common_end, record_->upload_offset());
  take_over(replica);
}

void RemoteRound::on_block_loaded(remote::LoadBlocks& job) {
  const std::vector<remote::Block> blocks = job.take_blocks();
  BytesView batches = blocks.front().batches;
  while (BatchView::first_of(batches)->next_offset() < foreign_.start)
    batches = batches.from(BatchView::first_of(batches)->size());
  std::ranges::copy(batches.first(batch_format::kHeaderSize), common_batch_.emplace().begin());
  compare_last_batch();
}

void RemoteRound::compare_last_batch() {
  Replica* replica = leader();
  if (replica == nullptr) return;
  const Offset last = foreign_.start - 1;
  if (last < replica->local_start()) return end({.is_outdated = true});
  if (cold_offset_.has_value() && context_.cold_reads.pending(log_, last)) return;
  const ReadRequest request{.offset = last,
                            .end = replica->log_end(),
                            .size_max = 1,
                            .may_block = std::exchange(cold_offset_, std::nullopt).has_value()};
  const auto read = replica->log().reader.read(request);
  if (read.ok() && read->needs_cold_read) return (void)await_cold_read(replica->log(), request);
  BatchHeader own{};
  if (!read.ok() || read->records.size == 0 || !read_exactly(*read->records.file, read->records.position, own).ok())
    return end({.error = "the batch at offset " + std::to_string(last.value()) + " cannot be read from the disk"});
  const BatchHeader common = *std::exchange(common_batch_, std::nullopt);
  // The gap that an earlier attempt has written contradicts nothing.
  const bool is_gap = LeaderEpoch(load_be<int32_t>(common.data() + batch_format::kLeaderEpoch)) == kNoLeaderEpoch;
  if (!is_gap && common != own) {
    foreign_.start = replica->local_start();
  } else if (foreign_.start == foreign_.end) {
    foreign_ = record_->foreign;
  }
  take_over(*replica);
}

// The newest root may end below the local start, if the bucket is an older copy. The offsets between them are lost, and
// become a gap. Otherwise they would count as deleted, and with them the whole history.
//
// The markers that are pending at the root's end are lost too, unless the local log continues there. So the take-over
// writes them again. Without them, a copy of the partition would abort their transactions or keep them open.
void RemoteRound::take_over(const Replica& replica) {
  const Offset from =
      std::max({record_->start, newest_start_, newest_ == nullptr ? record_->end() : newest_->upload.end});
  const bool has_markers = newest_ != nullptr && from == newest_->upload.end && !newest_->pending_markers.empty();
  const bool is_foreign = foreign_.end > replica.local_start();
  const bool restarts = record_->is_read_only() || is_foreign;
  const Offset end =
      std::max(from + (has_markers && restarts ? std::ssize(newest_->pending_markers) : 0), replica.local_start());
  if (is_foreign) foreign_.end = std::max(foreign_.end, end);
  begin_root(newest_, from, end, remote::take_over_version(*record_, roots_));
  root_->start = std::max(root_->start, newest_start_);
  if (from == end) return continue_upload();
  remote::EncodeObject::Input input{.object = {root_->upload, 0},
                                    .batches = {},
                                    .start = from,
                                    .end_max = end,
                                    .block_size = context_.layout.block_size};
  if (has_markers) {
    // A gap has no epoch, so that it contradicts no log. Markers that take new offsets must contradict other records.
    const LeaderEpoch last = std::ranges::max(newest_->entries, {}, &remote::IndexEntry::last_epoch).last_epoch;
    const auto markers =
        std::make_shared<MemoryFile>(make_pending_markers(*newest_, end, restarts ? last : kNoLeaderEpoch));
    input.batches = {markers, 0, std::ssize(markers->bytes())};
  }
  encode(std::move(input));
}

void RemoteRound::begin_root(const remote::RootPtr& base, Offset from, Offset end, int64_t version) {
  root_ = {.folder = record_->folder,
           .upload = {end, version, Uuid::random(*context_.broker.entropy)},
           .start = base == nullptr ? from : std::max(base->start, record_->start),
           .topic = std::move(topic_),
           .entries = base == nullptr ? remote::IndexPage() : base->entries,
           .pending_markers = base == nullptr ? remote::PendingMarkers() : base->pending_markers};
  next_ = from;
}

// --- The upload

void RemoteRound::continue_upload() {
  if (common_batch_.has_value()) return compare_last_batch();
  if (!root_.has_value() || is_encoding_) return;
  Replica* replica = leader();
  if (replica == nullptr) return;
  if (next_ == root_->upload.end) {
    if (job_count_ > 0) return;
    root_->start = std::max(root_->start, std::min(record_->start, next_));
    auto job = std::make_unique<remote::WriteRoot>(*context_.bucket, *std::exchange(root_, std::nullopt),
                                                   context_.layout.page_entry_count);
    return run(std::move(job), &RemoteRound::on_root_written);
  }
  // The records have been deleted meanwhile.
  if (next_ < replica->local_start()) return end({.is_outdated = true});
  if (job_count_ >= limits::kRemoteRequestsPerPartitionMax) return;
  if (cold_offset_.has_value() && context_.cold_reads.pending(log_, *cold_offset_)) return;
  if (!context_.may_upload_object()) {
    context_.has_waiting_uploads = true;
    return;
  }
  std::optional<remote::EncodeObject::Input> input = read_next(replica->log());
  if (!input.has_value()) return;
  cold_read_count_ = 0;
  encode(std::move(*input));
}

void RemoteRound::encode(remote::EncodeObject::Input input) {
  const auto size = static_cast<size_t>(input.batches.size);
  is_encoding_ = true;
  context_.charge_upload(size);
  input.pending_markers = std::move(root_->pending_markers);
  run(std::make_unique<remote::EncodeObject>(std::move(input)), &RemoteRound::on_encoded, size);
}

std::optional<remote::EncodeObject::Input> RemoteRound::read_next(Log& log) {
  const Offset upload_end = root_->upload.end;
  const auto fail = [&](std::string_view why) {
    end({.error = "the records at offset " + std::to_string(next_.value()) +
                  " cannot be read from the disk: " + std::string(why)});
    return std::nullopt;
  };
  remote::EncodeObject::Input input{.object = {root_->upload, root_->object_count},
                                    .batches = {},
                                    .start = next_,
                                    .end_max = upload_end,
                                    .epoch = log.epochs().at(upload_end - 1),
                                    .block_size = context_.layout.block_size};
  // A compaction from before the tiering, or a repair, may have left segments without batches.
  size_t index = log.segments.index_at(next_);
  while (index < log.segments.count() && log.segments[index].empty()) ++index;
  if (index == log.segments.count() || log.segments[index].base() >= upload_end) return input;
  ReadRequest request{.offset = std::max(next_, log.segments[index].base()),
                      .end = upload_end,
                      .size_max = context_.layout.object_size,
                      .is_kept = true};
  request.may_block = std::exchange(cold_offset_, std::nullopt) == request.offset;
  auto read = log.reader.read(request);
  if (read.ok() && !read->needs_cold_read && read->records.size == 0) {
    // Only the position of the next batch proves that the remaining offsets have none.
    request.end = log.log_end();
    request.size_max = 1;
    read = log.reader.read(request);
    if (read.ok() && !read->needs_cold_read) {
      if (read->records.size > 0 && read->first_base >= upload_end) return input;
      return fail("no batch ends where the upload does");
    }
  }
  if (!read.ok()) return fail(text(read.error().code()));
  if (read->needs_cold_read) return await_cold_read(log, request);
  auto aborted = log.reader.aborted_in(next_, read->end_max);
  if (!aborted.ok()) return fail(text(aborted.error().code()));
  if (aborted->needs_cold_read)
    return await_cold_read(log, {.offset = aborted->cold_offset, .end = log.log_end(), .size_max = 1});
  input.batches = std::move(read->records);
  input.end_max = read->end_max;
  input.aborted = std::move(aborted->aborted);
  return input;
}

// A transaction may span many segments, and each may need a cold read for its aborted index.
std::nullopt_t RemoteRound::await_cold_read(Log& log, const ReadRequest& request) {
  constexpr int kColdReadsMax = 16;
  cold_offset_ = request.offset;
  if (++cold_read_count_ > kColdReadsMax || !context_.cold_reads.start(log, request))
    end({.error = "the records at offset " + std::to_string(request.offset.value()) + " cannot be read from the disk"});
  return std::nullopt;
}

void RemoteRound::on_encoded(remote::EncodeObject& job) {
  is_encoding_ = false;
  if (!job.error().empty()) return end({.error = job.error()});
  root_->entries.insert(root_->entries.end(), job.entries().begin(), job.entries().end());
  root_->pending_markers = job.take_pending_markers();
  next_ = job.entries().back().end;
  root_->entries.back().ends_span |= next_ == root_->upload.end;
  Bytes bytes = job.take_bytes();
  const size_t size = bytes.size();
  const std::string key = remote::object_key(root_->folder, {root_->upload, root_->object_count++});
  run(std::make_unique<remote::PutObject>(*context_.bucket, key, std::move(bytes)), &RemoteRound::on_put, size);
  continue_upload();
}

void RemoteRound::on_put(remote::PutObject&) { continue_upload(); }

void RemoteRound::on_root_written(remote::WriteRoot& job) {
  RemoteLog changed = *record_;
  changed.root = job.root()->summary();
  const bool is_owned = record_->state == RemoteLogState::owned;
  if (!is_owned) changed.foreign = foreign_;
  commit(is_owned ? RemoteLogChange::Kind::upload : RemoteLogChange::Kind::take_over, std::move(changed), job.root());
}

// --- The commit

void RemoteRound::set_halt_reason(std::string reason) {
  if (reason == record_->halt_reason) return end({});
  RemoteLog changed = *record_;
  changed.halt_reason = std::move(reason);
  commit(RemoteLogChange::Kind::set_halt_reason, std::move(changed));
}

void RemoteRound::commit(RemoteLogChange::Kind kind, RemoteLog changed, remote::RootPtr root) {
  changed.start = std::max(changed.start, changed.root.start);
  // An adoption begins another epoch, which ends this round before it learns the outcome.
  if (root != nullptr) context_.reader.replace_root(RemoteLog(), root);
  const auto done = [this, kind, root = std::move(root)](ErrorCode error) {
    if (error != ErrorCode::none) return end(refusal(error));
    if (root != nullptr) context_.reader.replace_root(*record_, root);
    if (kind == RemoteLogChange::Kind::upload) return end({.own_roots = std::move(roots_)});
    end({.is_outdated = kind != RemoteLogChange::Kind::adopt || root == nullptr});
  };
  context_.commit(*lifetime_, {kind, std::move(changed), epoch_, record_->version()}, done);
}

}  // namespace ottla
