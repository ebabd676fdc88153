#include "core/storage/remote/reader.h"

#include <algorithm>

#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/protocol/record/batch_view.h"

namespace ottla::remote {
namespace {

constexpr Duration kUnreadTime = Duration::from_s(5);
constexpr Duration kCachedTime = Duration::from_s(60);
constexpr Duration kFailureTime = Duration::from_ms(500);
constexpr Duration kProblemTime = Duration::from_s(60);
constexpr Duration kReadBurst = Duration::from_s(1);
constexpr int32_t kRootNumber = -1;
constexpr size_t kItemOverhead = 256;

}  // namespace

struct Reader::CachedBlock {
  explicit CachedBlock(Block decoded) : file(decoded.batches), block(std::move(decoded)) {}

  MemoryFile file;
  Block block;
};

Reader::Key Reader::key_of(const Source& source, Offset offset) {
  return {source.log, source.epoch, source.remote->folder.id, offset.value()};
}

// --- Reads

RemoteRead Reader::read(const Source& source, const ReadRequest& request) {
  using Outcome = RemoteRead::Outcome;
  if (options_.bucket == nullptr) {
    note_outcome(source, BucketError{BucketError::refused, "this node has no ottla.remote.url"});
    return {Outcome::failed};
  }
  // The offsets between the remote end and the local start are being deleted, or the partition is halted.
  if (request.offset >= source.remote->end()) return {Outcome::failed};
  const Item* item = find_block(source, request.offset);
  if (item == nullptr) {
    if (const auto load = find_load(source, request.offset); load != loads_.end()) {
      load->second.is_ahead = false;
      if (!load->second.has_failed()) return {Outcome::pending};
      // A newer root may have replaced the one that the load has missed.
      if (load->second.source.remote->root.upload == source.remote->root.upload) return {Outcome::failed};
      loads_.erase(load);
    }
    if (load_count(source) >= limits::kRemoteLoadsPerPartitionMax) return {Outcome::pending};
    waiting_loads_.push_back(key_of(source, request.offset));
    loads_.emplace(waiting_loads_.back(), plan_load(source, request.offset));
    start_waiting();
    return {Outcome::pending};
  }

  const std::shared_ptr<const CachedBlock> cached = item->block;
  const BytesView batches = cached->block.batches;
  LogRead read{.records = {}, .first_base = request.offset};
  for (size_t position = 0; position < batches.size();) {
    const BatchView batch = BatchView::first_of(batches.from(position)).value();
    position += batch.size();
    if (batch.last_offset() < request.offset) continue;
    const bool is_first = read.records.size == 0;
    const bool fits = read.records.size + std::ssize(batch.bytes()) <= request.size_max;
    if (batch.base_offset() >= request.end || !(fits || (is_first && request.at_least_one))) break;
    if (is_first) {
      read.records.position = static_cast<int64_t>(position - batch.size());
      read.first_base = batch.base_offset();
    }
    read.records.size += std::ssize(batch.bytes());
    read.end_max = batch.next_offset();
  }
  if (read.records.size == 0) return {Outcome::found, read};
  // A response is charged for the size of its slices, so a small one must not keep the whole block alive.
  if (2 * read.records.size >= std::ssize(batches)) {
    read.records.file = {cached, &cached->file};
  } else {
    read.records.file = std::make_shared<MemoryFile>(Bytes::copy_of(batches.slice(
        static_cast<size_t>(std::exchange(read.records.position, 0)), static_cast<size_t>(read.records.size))));
  }
  touch(item->key);
  start_waiting();
  // A reader that has sought a place in the middle of the block may want nothing more.
  if (request.offset <= cached->block.start) read_ahead(source, cached->block.end);
  return {Outcome::found, std::move(read), {cached, &cached->block}};
}

std::shared_ptr<const Search> Reader::search(const Source& source, const RecordSearch& records) {
  auto search = std::make_shared<Search>(Search{source, records});
  if (options_.bucket == nullptr || search->records.end() > source.remote->end()) {
    search->is_done = search->has_failed = true;
    return search;
  }
  // Without this, the searches of clients that have given up would pile up while the bucket hangs.
  while (!waiting_searches_.empty() && waiting_searches_.front().expired()) waiting_searches_.pop_front();
  waiting_searches_.push_back(search);
  start_waiting();
  return search;
}

// --- The cache

Reader::Item* Reader::find_block(const Source& source, Offset offset) {
  const Key key = key_of(source, offset);
  const auto found = index_.upper_bound(key);
  if (found == index_.end() || !found->first.is_of_same_log(key)) return nullptr;
  return found->second->block->block.start <= offset ? &*found->second : nullptr;
}

RootPtr Reader::find_root(const RemoteLog& log) const {
  const auto found = index_.find(key_of({log.root.upload, kRootNumber}));
  if (found == index_.end()) return nullptr;
  const RootPtr& root = found->second->root;
  return root->crc == log.root.crc && root->folder == log.folder ? root : nullptr;
}

void Reader::replace_root(const RemoteLog& before, const RootPtr& root) {
  erase(key_of({before.root.upload, kRootNumber}));
  insert(LoadedIndex{root, {}});
  evict_for(0);
}

void Reader::set_upload_size(size_t size) {
  upload_size_ = size;
  evict_for(0);
  start_waiting();
}

IndexPagePtr Reader::find_page(const RemoteLog& log, Offset offset) {
  const RootPtr root = find_root(log);
  if (root == nullptr) return nullptr;
  touch(key_of({log.root.upload, kRootNumber}));
  for (IndexPagePtr page = entries_of(root);;) {
    const auto entry = find_entry(*page, offset);
    const auto child = entry == page->end() || entry->level == 0 ? index_.end() : index_.find(key_of(entry->object));
    if (child == index_.end() || child->second->page->front().level >= entry->level) return page;
    page = child->second->page;
    touch(child->first);
  }
}

void Reader::touch(const Key& key) {
  const std::list<Item>::iterator item = index_.at(key);
  item->used_at = now_;
  evictable_.splice(evictable_.end(), item->is_unread ? unread_ : evictable_, item);
  if (!std::exchange(item->is_unread, false)) return;
  unread_size_ -= item->size;
  evictable_size_ += item->size;
}

void Reader::insert(Item item) {
  if (index_.contains(item.key)) return;
  item.size = kItemOverhead;
  if (item.block != nullptr) {
    item.size += item.block->block.batches.size() + item.block->block.aborted.size() * sizeof(AbortedTransaction);
  }
  if (const Root* root = item.root.get()) item.size += root->entries.capacity() * sizeof(IndexEntry);
  if (const IndexPage* page = item.page.get()) item.size += page->capacity() * sizeof(IndexEntry);
  item.used_at = now_;
  (item.is_unread ? unread_size_ : evictable_size_) += item.size;
  std::list<Item>& list = item.is_unread ? unread_ : evictable_;
  const auto inserted = list.insert(list.end(), std::move(item));
  index_.emplace(inserted->key, inserted);
}

void Reader::insert(const LoadedIndex& index) {
  if (index.root != nullptr) insert({.key = key_of({index.root->upload, kRootNumber}), .root = index.root});
  for (const auto& [object, page] : index.pages) insert({.key = key_of(object), .page = page});
}

void Reader::erase(const Key& key) {
  const auto found = index_.extract(key);
  if (found.empty()) return;
  const auto item = found.mapped();
  (item->is_unread ? unread_size_ : evictable_size_) -= item->size;
  (item->is_unread ? unread_ : evictable_).erase(item);
}

void Reader::evict_for(size_t size) {
  while (!evictable_.empty() && memory_size() + size > options_.memory_size_max) erase(evictable_.front().key);
}

// --- Loads and searches

std::map<Reader::Key, Reader::Load>::iterator Reader::find_load(const Source& source, Offset offset) {
  const Key key = key_of(source, offset);
  for (auto load = loads_.upper_bound(key); load != loads_.begin() && (--load)->first.is_of_same_log(key);) {
    if (offset < load->second.end) return load;
  }
  return loads_.end();
}

// A request takes four blocks, and also the small one that may end an object.
int64_t Reader::request_size() const { return options_.layout.block_size * 9 / 2; }

Reader::Load Reader::plan_load(const Source& source, Offset offset) {
  Load load{.source = source, .end = offset + 1, .size = request_size()};
  const IndexPagePtr page = find_page(*source.remote, offset);
  if (page == nullptr) return load;
  const auto entry = find_entry(*page, offset);
  if (entry == page->end() || entry->level > 0) return load;
  const std::span<const IndexEntry> blocks = blocks_of_request(*page, entry, offset, request_size());
  load.end = blocks.back().end;
  load.size = blocks.back().position + blocks.back().length - entry->position;
  return load;
}

size_t Reader::load_count(const Source& source) const {
  return static_cast<size_t>(std::distance(loads_.lower_bound(key_of(source, Offset(0))),
                                           loads_.upper_bound(key_of(source, Offset(INT64_MAX)))));
}

size_t Reader::free_thread_count() const {
  const size_t count = std::min(static_cast<size_t>(node_.get(settings::kRemoteReaders)), limits::kRemoteReadsMax);
  return count - std::min(count, running_loads_.size() + running_searches_.size());
}

// A read-ahead leaves half of the memory and two threads to the loads that somebody waits for.
void Reader::read_ahead(const Source& source, Offset from) {
  constexpr auto kRequestsMax = static_cast<int64_t>(limits::kRemoteRequestsPerPartitionMax);
  constexpr size_t kSpareThreadCount = 2;
  const Offset end = std::min(source.local_start, source.remote->end());
  int64_t ahead_size = 0;
  for (Offset offset = from; offset < end && ahead_size < kRequestsMax * request_size();) {
    if (const Item* item = find_block(source, offset)) {
      // Tiny blocks count for more than their size, which bounds this loop.
      ahead_size += std::max(std::ssize(item->block->block.batches), options_.layout.block_size / 4);
      offset = item->block->block.end;
      continue;
    }
    auto load = find_load(source, offset);
    if (load == loads_.end()) {
      Load planned = plan_load(source, offset);
      planned.is_ahead = true;
      const size_t used = unread_size_ + loading_size_ + static_cast<size_t>(planned.size);
      if (!waiting_loads_.empty() || free_thread_count() <= kSpareThreadCount || rate_.paid_until() > now_ ||
          used > options_.memory_size_max / 2 || load_count(source) >= limits::kRemoteRequestsPerPartitionMax)
        return;
      load = loads_.emplace(key_of(source, offset), std::move(planned)).first;
      start_load(load->first);
    }
    // A load that has to read the index first does not know where it ends.
    if (load->second.has_failed() || load->second.end == Offset(load->first.position) + 1) return;
    ahead_size += load->second.size;
    offset = load->second.end;
  }
}

void Reader::start_waiting() {
  while (!waiting_searches_.empty() && running_searches_.size() < limits::kRemoteSearchesMax &&
         (free_thread_count() > 0 || running_searches_.empty())) {
    const std::shared_ptr<Search> search = waiting_searches_.front().lock();
    waiting_searches_.pop_front();
    if (search == nullptr) continue;
    const RemoteLogPtr& log = search->source.remote;
    running_searches_.emplace(jobs_.start(std::make_unique<SearchByTime>(*options_.bucket, log, find_root(*log),
                                                                         search->records, options_.codec_size_max)),
                              search);
  }
  while (!waiting_loads_.empty() && rate_.paid_until() <= now_) {
    const size_t used = unread_size_ + loading_size_;
    const bool fits =
        used + upload_size_ + static_cast<size_t>(loads_.at(waiting_loads_.front()).size) <= options_.memory_size_max;
    if (running_loads_.empty() ? used > options_.memory_size_max : !fits || free_thread_count() == 0) return;
    start_load(waiting_loads_.front());
    waiting_loads_.pop_front();
  }
}

void Reader::start_load(const Key& key) {
  const Load& load = loads_.at(key);
  const Offset offset(key.position);
  auto job = std::make_unique<LoadBlocks>(*options_.bucket, load.source.remote, find_page(*load.source.remote, offset),
                                          offset, load.size);
  evict_for(static_cast<size_t>(load.size));
  loading_size_ += static_cast<size_t>(load.size);
  rate_.take(
      TokenBucket::cost(static_cast<double>(load.size), static_cast<double>(node_.get(settings::kRemoteFetchRate))),
      kReadBurst, now_);
  running_loads_.emplace(jobs_.start(std::move(job)), key);
}

bool Reader::completed(JobId id, Job& job) {
  if (const auto load = running_loads_.extract(id)) {
    on_loaded(load.mapped(), finished<LoadBlocks>(job));
  } else if (const auto running = running_searches_.extract(id)) {
    const auto& done = finished<SearchByTime>(job);
    Search& search = *running.mapped();
    insert(done.index());
    search.records = done.search();
    search.is_done = true;
    search.has_failed = done.error().has_value();
    note_outcome(search.source, done.error());
    options_.wake(search.source.log);
  } else {
    return false;
  }
  traffic_.add(static_cast<const BucketJob&>(job).traffic());
  evict_for(0);
  start_waiting();
  return true;
}

void Reader::on_loaded(const Key& key, LoadBlocks& job) {
  Load& load = loads_.at(key);
  const Source source = load.source;
  loading_size_ -= static_cast<size_t>(load.size);
  insert(job.index());
  std::vector<Block> blocks = job.take_blocks();
  if (!job.error().has_value() && blocks.empty() && !load.is_ahead) {
    load.size = job.needed_size();
    return waiting_loads_.push_front(key);
  }
  note_outcome(source, job.error());
  options_.wake(source.log);
  if (job.error().has_value()) {
    load.failed_until = now_ + kFailureTime;
    failed_loads_.emplace_back(load.failed_until, key);
    return;
  }
  loads_.erase(key);
  for (Block& block : blocks) {
    const Key block_key = key_of(source, block.end);
    // Another adopted root may divide the same offsets into other blocks, and those would hide this one.
    for (auto old = index_.upper_bound(key_of(source, block.start)); old != index_.end() && old->first <= block_key;)
      erase(Key((old++)->first));
    insert({.key = block_key, .block = std::make_shared<const CachedBlock>(std::move(block)), .is_unread = true});
  }
}

void Reader::note_outcome(const Source& source, const std::optional<BucketError>& error) {
  if (!error.has_value()) return (void)problems_.erase(source.log);
  Problem& problem = problems_.try_emplace(source.log, Problem{{}, now_, now_}).first->second;
  problem.text = error->text;
  problem.last = now_;
  if (error->kind == BucketError::missing && !std::ranges::contains(missed_, source.log)) missed_.push_back(source.log);
  if (warnings_.try_acquire(now_)) sink_.warn("cannot read from the bucket", {{"error", error->text}});
}

void Reader::tick() {
  while (!unread_.empty() && unread_.front().used_at + kUnreadTime <= now_) touch(unread_.front().key);
  while (!evictable_.empty() && evictable_.front().used_at + kCachedTime <= now_) erase(evictable_.front().key);
  for (; !failed_loads_.empty() && failed_loads_.front().first <= now_; failed_loads_.pop_front()) {
    const auto load = loads_.find(failed_loads_.front().second);
    if (load == loads_.end() || load->second.failed_until > now_) continue;
    // Other readers of the log may be waiting for this load's place.
    if (load_count(load->second.source) >= limits::kRemoteLoadsPerPartitionMax) options_.wake(load->first.log);
    loads_.erase(load);
  }
  std::erase_if(problems_, [&](const auto& entry) { return entry.second.last + kProblemTime <= now_; });
  evict_for(0);
  start_waiting();
}

Instant Reader::next_deadline() const {
  Instant next = failed_loads_.empty() ? Instant::never() : failed_loads_.front().first;
  if (!unread_.empty()) next = std::min(next, unread_.front().used_at + kUnreadTime);
  if (!evictable_.empty()) next = std::min(next, evictable_.front().used_at + kCachedTime);
  if (!waiting_loads_.empty() && rate_.paid_until() > now_) next = std::min(next, rate_.paid_until());
  return next;
}

}  // namespace ottla::remote
