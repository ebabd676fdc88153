#include "core/storage/remote/upload_jobs.h"

#include <algorithm>

#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/batch_view.h"

namespace ottla::remote {

// --- InspectFolder

BucketResult<Job::Step> InspectFolder::advance() {
  if (!roots_cursor_.is_done) {
    OTTLA_TRY_DONE(list_roots(log_->folder, roots_cursor_, roots_));
    return Step::more;
  }
  if (rivals_.has_value()) {
    OTTLA_TRY(const RootPtr rival, get_root(log_->folder, rivals_->back()));
    log_start_ = std::max(log_start_, rival->start);
    rivals_->pop_back();
    return rivals_->empty() ? Step::done : Step::more;
  }
  if (log_->state != RemoteLogState::owned) {
    OTTLA_TRY(const Step next, find_newest());
    if (next == Step::done && root_ != nullptr) find_rivals();
    return rivals_.has_value() && !rivals_->empty() ? Step::more : next;
  }
  if (!std::ranges::contains(roots_, log_->root.upload)) return Step::done;
  root_ = committed_;
  if (root_ != nullptr) return Step::done;
  OTTLA_TRY(root_, get_committed_root(*log_));
  return Step::done;
}

// A root whose PUT arrived late may lead to objects that a sweep has deleted. A copy of a bucket may lack some, too.
BucketResult<Job::Step> InspectFolder::find_newest() {
  if (rejected_count_ == roots_.size()) return Step::done;
  const UploadId& candidate = roots_[roots_.size() - 1 - rejected_count_];
  if (candidate == log_->root.upload && committed_ != nullptr) {
    root_ = committed_;
    return Step::done;
  }
  if (root_ == nullptr) {
    OTTLA_TRY(root_, get_root(log_->folder, candidate));
    objects_cursor_ = {.after = upload_name(candidate)};
    object_count_ = 0;
    // If the log start has passed an upload before its root was written, its objects are swept although the root counts.
    return root_->object_count == 0 || root_->entries.empty() ? Step::done : Step::more;
  }
  OTTLA_TRY(const std::vector<std::string> names, list(data_folder(log_->folder), objects_cursor_));
  for (const std::string& name : names) {
    const std::optional<ObjectId> object = parse_object_name(name);
    if (object == ObjectId{candidate, object_count_}) ++object_count_;
    objects_cursor_.is_done |= object.has_value() && object->upload != candidate;
  }
  if (object_count_ >= root_->object_count) return Step::done;
  if (objects_cursor_.is_done) {
    root_ = nullptr;
    ++rejected_count_;
  }
  return Step::more;
}

void InspectFolder::find_rivals() {
  constexpr size_t kRivalsMax = 8;
  std::vector<UploadId>& rivals = rivals_.emplace(roots_);
  std::erase_if(rivals,
                [&](const UploadId& root) { return root == root_->upload || root.version < root_->upload.version; });
  std::ranges::stable_sort(rivals, std::greater(), &UploadId::version);
  rivals.resize(std::min(rivals.size(), kRivalsMax));
}

// --- CompareFolders

CompareFolders::CompareFolders(Bucket& bucket, const RemoteFolder& folder, const UploadId& newest, bool lists_all)
    : BucketJob(bucket, JobPriority::background), folder_(folder), newest_(newest), lists_all_(lists_all) {
  if (!lists_all) folders_cursor_.after = std::to_string(folder.index.value()) + "-";
}

BucketResult<Job::Step> CompareFolders::advance() {
  if (!folders_cursor_.is_done) {
    OTTLA_TRY(const std::vector<std::string> names,
              list(folder_.topic.text(), folders_cursor_, Bucket::Listed::folders));
    folders_cursor_.is_done |= !lists_all_;
    for (const std::string& name : names) {
      const std::optional<RemoteFolder> other = parse_folder_name(folder_.topic, name);
      if (!other.has_value() || *other == folder_ || other->index.value() >= limits::kPartitionsMax) continue;
      partition_count_ = std::max(partition_count_, other->index.value() + 1);
      if (other->index == folder_.index && others_.size() < limits::kRemoteRootsMax) others_.push_back(*other);
    }
  } else {
    std::vector<UploadId> roots;
    OTTLA_TRY_DONE(list_roots(others_.back(), roots_cursor_, roots));
    has_newer_folder_ = !roots.empty() && roots.back() > newest_;
    if (roots_cursor_.is_done) {
      others_.pop_back();
      roots_cursor_ = {};
    }
  }
  const bool is_done = has_newer_folder_ || (folders_cursor_.is_done && others_.empty());
  return is_done ? Step::done : Step::more;
}

// --- EncodeObject

Job::Step EncodeObject::step() {
  if (entries_.empty()) out_.reserve(static_cast<size_t>(input_.batches.size + input_.batches.size / 64) + 256);
  IndexEntry entry{.start = entries_.empty() ? input_.start : entries_.back().end, .end = {}, .object = input_.object};
  BlockWriter block(out_);
  if (input_.batches.size == 0) {
    out_.append(make_empty_batch(input_.end_max, input_.epoch));
    // A span without a timestamp would never expire.
    entry.largest_timestamp = Timestamp::from_ms(0);
    entry.end = input_.end_max;
    entry.last_epoch = input_.epoch;
  } else if (auto appended = append_batches(entry); !appended.ok()) {
    error_ = std::string(input_.batches.file->path()) + ": " + appended.error();
    return Step::done;
  }
  entry.ends_span = entry.end == input_.end_max;
  block.finish(input_.aborted, entry);
  entries_.push_back(entry);
  if (input_.batches.size > 0) return Step::more;
  mark_aborted();
  return Step::done;
}

void EncodeObject::mark_aborted() {
  for (const AbortedTransaction& aborted : input_.aborted) {
    const auto pending = input_.pending_markers.find(aborted.producer_id);
    if (pending == input_.pending_markers.end()) continue;
    const Offset last = pending->second.last_offset;
    if (aborted.first_offset <= last && last < aborted.last_offset) pending->second.commits = false;
  }
}

// Makes sure that `size` bytes of the slice lie in the object from the position `first` on.
Result<void, std::string> EncodeObject::read_until(size_t first, size_t size) {
  const size_t have = out_.size() - first;
  if (have >= size) return {};
  if (size > static_cast<size_t>(input_.batches.size))
    return Failure("a batch reaches beyond the bytes that were read");
  const auto read = read_exactly(*input_.batches.file, input_.batches.position + static_cast<int64_t>(have),
                                 {out_.extend(size - have), size - have});
  if (!read.ok()) return Failure(std::string(text(read.error().code())));
  return {};
}

// The log has checked these bytes, but the page cache may have dropped them since.
Result<void, std::string> EncodeObject::append_batches(IndexEntry& entry) {
  const size_t first = out_.size();
  OTTLA_TRY_DONE(read_until(first, batch_format::kHeaderSize));
  const size_t first_size = batch_format::kLengthEnd + load_be<uint32_t>(out_.data() + first + batch_format::kLength);
  OTTLA_TRY_DONE(
      read_until(first, std::max(first_size, static_cast<size_t>(std::min(input_.block_size, input_.batches.size)))));
  size_t size = 0;
  entry.end = entry.start;
  for (auto batch = BatchView::first_of(out_.view().from(first)); batch.ok();
       batch = BatchView::first_of(out_.view().from(first + size))) {
    if (size > 0 && batch->leader_epoch() != entry.last_epoch) break;
    const bool is_first_of_object = size == 0 && entries_.empty();
    const bool is_in_order = (is_first_of_object ? batch->last_offset() : batch->base_offset()) >= entry.end &&
                             batch->base_offset() >= Offset(0) && batch->base_offset() < batch->next_offset() &&
                             batch->next_offset() <= input_.end_max;
    if (!is_in_order || !batch->crc_matches()) {
      size = 0;
      break;
    }
    entry.end = batch->next_offset();
    entry.last_epoch = batch->leader_epoch();
    entry.largest_timestamp = std::max(entry.largest_timestamp, batch->max_timestamp());
    size += batch->size();
    if (batch->attributes().control()) {
      input_.pending_markers.erase(batch->producer_id());
    } else if (batch->attributes().transactional() && batch->has_producer() &&
               batch->producer_epoch() >= ProducerEpoch(0)) {
      input_.pending_markers[batch->producer_id()] = {batch->producer_epoch(), batch->last_offset()};
    }
  }
  if (size == 0) return Failure("the batch at offset " + std::to_string(entry.end.value()) + " is damaged");
  out_.resize(first + size);
  input_.batches = input_.batches.from(static_cast<int64_t>(size));
  return {};
}

// --- PutObject

BucketResult<Job::Step> PutObject::advance() {
  OTTLA_TRY_DONE(put(key_, bytes_));
  return Step::done;
}

// --- WriteRoot

// Retention works on the first entries. So the first page is moved back into the root, and no page is ever rewritten.
BucketResult<Job::Step> WriteRoot::advance() {
  IndexPage& entries = root_->entries;
  entries.erase(entries.begin(), find_entry(entries, root_->start));
  if (!entries.empty() && entries.front().level > 0) {
    OTTLA_TRY(const IndexPagePtr page, get_page(root_->folder, entries.front()));
    entries.insert(entries.erase(entries.begin()), page->begin(), page->end());
    return Step::more;
  }
  if (const auto run = find_full_run(); run != entries.end()) {
    BytesBuffer bytes;
    const IndexEntry page = encode_page({run, run + page_entry_count_}, {root_->upload, root_->object_count}, bytes);
    OTTLA_TRY_DONE(put(object_key(root_->folder, page.object), bytes.view()));
    ++root_->object_count;
    *run = page;
    entries.erase(run + 1, run + page_entry_count_);
    return Step::more;
  }
  std::erase_if(root_->pending_markers, [this](const auto& each) { return each.second.last_offset < root_->start; });
  OTTLA_TRY_DONE(put(root_key(root_->folder, root_->upload), encode_root(*root_)));
  return Step::done;
}

// Finds enough consecutive entries of one level to fill a page. The first blocks stay in the root.
IndexPage::iterator WriteRoot::find_full_run() const {
  IndexPage& entries = root_->entries;
  for (auto run = entries.begin(); has_new_blocks_ && run != entries.end();) {
    const auto end =
        std::find_if(run, entries.end(), [&](const IndexEntry& entry) { return entry.level != run->level; });
    const ptrdiff_t kept_count = run == entries.begin() ? page_entry_count_ : 0;
    if (end - run >= kept_count + page_entry_count_) return run + kept_count;
    run = end;
  }
  return entries.end();
}

}  // namespace ottla::remote
