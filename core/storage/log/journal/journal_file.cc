#include "core/storage/log/journal/journal_file.h"

#include <algorithm>
#include <charconv>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {
namespace {

constexpr std::string_view kJournalPrefix = "ottla.journal.";
constexpr std::string_view kFrameMagic = "otjl";
constexpr int16_t kFrameVersion = 1;
constexpr size_t kFrameSaltAt = 10;
constexpr size_t kFrameNumberAt = 18;
constexpr size_t kFileNumberDigits = 10;
constexpr size_t kSaltDigits = 16;
constexpr size_t kReadAheadSize = 256 * limits::kKiB;

// Some builds before the first release wrote a shorter header. It must not pass for a damaged one.
bool lacks_position(BytesView head) {
  constexpr size_t kSize = kFrameHeaderSize - sizeof(JournalPosition);
  return open_framed_file(kFrameMagic, kFrameVersion, kSize, head.first(kSize)).ok();
}

std::string padded_number(uint64_t number, int radix, size_t width) {
  std::array<char, 20> digits{};
  char* end = std::to_chars(digits.data(), digits.data() + digits.size(), number, radix).ptr;
  return std::string(width - static_cast<size_t>(end - digits.data()), '0').append(digits.data(), end);
}

}  // namespace

std::string JournalFile::name() const {
  return std::string(kJournalPrefix) + padded_number(number, 10, kFileNumberDigits) + "." +
         padded_number(salt, 16, kSaltDigits);
}

std::optional<JournalFile> JournalFile::parse(std::string_view name) {
  if (name.size() != kJournalPrefix.size() + kFileNumberDigits + 1 + kSaltDigits) return std::nullopt;
  JournalFile file;
  const char* digits = name.data() + kJournalPrefix.size();
  std::from_chars(digits, digits + kFileNumberDigits, file.number);
  std::from_chars(digits + kFileNumberDigits + 1, name.data() + name.size(), file.salt, 16);
  return file.name() == name ? std::optional(file) : std::nullopt;
}

LogFilter LogFilter::all() {
  LogFilter filter;
  filter.bits.fill(UINT8_MAX);
  return filter;
}

void encode_frame_header(const FrameHeader& header, BytesBuffer& out) {
  OTTLA_ASSERT(out.empty() && header.number > 0, out.size(), header.number);
  FramedFileWriter frame(kFrameMagic, kFrameVersion, out);
  append_be(out, header.salt);
  append_be(out, header.number);
  append_be(out, header.body_size);
  append_be(out, header.body_crc);
  out.append(BytesView(header.logs.bits));
  append_be(out, header.position.broker_epoch);
  append_be(out, header.position.frame);
  frame.finish();
  OTTLA_ASSERT(out.size() == kFrameHeaderSize, out.size());
}

// Returns fewer bytes at the end of the file.
IoResult<BytesView> FrameReader::read(int64_t position, size_t size) {
  OTTLA_ASSERT(position >= window_start_ && position <= size_, position, window_start_, size_);
  const auto left = static_cast<size_t>(size_ - position);
  size = std::min(size, left);
  if (static_cast<size_t>(position - window_start_) + size > window_.size()) {
    window_start_ = position;
    window_.resize(std::min(std::max(size, kReadAheadSize), left));
    OTTLA_TRY_DONE(read_exactly(file_, position, {window_.data(), window_.size()}));
  }
  return window_.view().from(static_cast<size_t>(position - window_start_)).first(size);
}

IoResult<std::optional<FrameReader::Frame>> FrameReader::next() {
  while (size_ - position_ >= static_cast<int64_t>(kFrameHeaderSize)) {
    Frame frame{.condition = Condition::bad_header, .position = position_, .header = {}, .body = {}};
    position_ += kFrameAlignment;
    OTTLA_TRY(const BytesView head, read(frame.position, kFrameHeaderSize));
    if (load_be<uint64_t>(head.data() + kFrameSaltAt) != salt_) {
      // The block is left from the file's earlier use, unless the salt itself is damaged.
      const bool is_next = expected_ != 0 && load_be<uint64_t>(head.data() + kFrameNumberAt) == expected_;
      if (is_next && head.text().starts_with(kFrameMagic)) return std::optional(frame);
      continue;
    }
    auto fields = open_framed_file(kFrameMagic, kFrameVersion, kFrameHeaderSize, head);
    if (!fields.ok() && (fields.error() == FormatError::bad_version || lacks_position(head)))
      return Failure(IoError(IoError::unsupported, IoOperation::read));
    if (!fields.ok()) return std::optional(frame);
    FrameHeader& header = frame.header;
    header.salt = fields->number<uint64_t>();
    header.number = fields->number<uint64_t>();
    header.body_size = fields->number<uint32_t>();
    header.body_crc = fields->number<uint32_t>();
    std::ranges::copy(fields->bytes(header.logs.bits.size()), header.logs.bits.begin());
    header.position.broker_epoch = fields->number<int64_t>();
    header.position.frame = fields->number<uint64_t>();
    expected_ = header.number + 1;
    OTTLA_TRY(frame.body, read(frame.position + static_cast<int64_t>(kFrameHeaderSize), header.body_size));
    const bool is_intact = frame.body.size() == header.body_size && crc32c(frame.body) == header.body_crc;
    frame.condition = is_intact ? Condition::intact : Condition::bad_body;
    if (is_intact) position_ = frame.position + frame_size(header.body_size);
    return std::optional(frame);
  }
  return std::optional<Frame>();
}

}  // namespace ottla
