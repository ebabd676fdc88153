// For tests of file formats: files that Kafka wrote, as strings, and every way to damage a few bytes.
#pragma once

#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/tests/source_path.h"
#include "core/storage/log/log_error.h"

namespace ottla::log_testing {

struct GoldenFile {
  std::string name;
  std::string bytes;
  nlohmann::json expected;
};

// The lines of a file of testdata/, split at tabs.
inline std::vector<std::vector<std::string>> golden_lines(const std::string& file) {
  std::vector<std::vector<std::string>> lines;
  std::ifstream in(source_path("core/storage/log/tests/testdata/") + file);
  for (std::string line; std::getline(in, line);) {
    std::vector<std::string>& fields = lines.emplace_back(1);
    for (const char c : line) c == '\t' ? (void)fields.emplace_back() : fields.back().push_back(c);
  }
  EXPECT_FALSE(lines.empty()) << file;
  return lines;
}

// A file from testdata/files.tsv, which its README.md explains. Fails the running test when there is none of this name.
inline GoldenFile golden_file(std::string_view name) {
  static const auto lines = golden_lines("files.tsv");
  for (const auto& fields : lines) {
    if (fields[0] != name) continue;
    return {fields[0], std::string(hex_decode(fields.at(1))->view().text()), nlohmann::json::parse(fields.at(2))};
  }
  ADD_FAILURE() << "no golden file " << name;
  return {};
}

// Returns what `encode` appends to a buffer, and checks that earlier bytes stay.
template <class Encode>
std::string written_by(Encode encode) {
  BytesBuffer out;
  out.append(BytesView::of("before"));
  encode(out);
  EXPECT_EQ(out.view().first(6).text(), "before");
  return std::string(out.view().from(6).text());
}

template <class T>
std::string encoded(const T& value) {
  return written_by([&](BytesBuffer& out) { value.encode(out); });
}

inline auto error_of(const auto& result) {
  return result.ok() ? std::string("accepted") : std::string(text(result.error()));
}

template <class T>
std::string log_error_of(const LogResult<T>& result) {
  return result.ok() ? std::string("accepted") : std::string(text(result.error().code()));
}

// Expects that `decode` rejects every shorter beginning of the bytes, and every longer file.
template <class Decode>
void expect_truncations_rejected(const std::string& bytes, Decode decode) {
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode(BytesView::of(std::string_view(bytes).substr(0, size))).ok()) << "truncated to " << size;
  }
  for (const char c : {'\0', '\n', '1', '\xff'}) {
    const std::string longer = bytes + c;
    EXPECT_FALSE(decode(BytesView::of(longer)).ok()) << "followed by " << static_cast<int>(c);
  }
}

// The same for a row of entries of one size, where a truncation between two entries leaves a valid file.
template <class Decode>
void expect_truncations_within_entries_rejected(const std::string& bytes, size_t entry_size, Decode decode) {
  for (size_t size = 0; size < bytes.size(); ++size) {
    const auto result = decode(BytesView::of(std::string_view(bytes).substr(0, size)));
    EXPECT_EQ(result.ok(), size % entry_size == 0) << "truncated to " << size;
    if (result.ok()) {
      EXPECT_EQ(encoded(*result), bytes.substr(0, size));
    }
  }
}

// Expects that `decode` rejects the bytes with any one bit flipped.
template <class Decode>
void expect_flips_rejected(const std::string& bytes, Decode decode) {
  for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string damaged = bytes;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(decode(BytesView::of(damaged)).ok()) << "bit " << bit % 8 << " of byte " << bit / 8;
  }
}

// For formats without a checksum. Expects that a flipped bit is rejected, or gives a value that is written as just
// those bytes. Returns how many flips are rejected.
template <class Decode, class Write>
size_t flips_rejected_or_round_trip(const std::string& bytes, Decode decode, Write write) {
  size_t rejected = 0;
  for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string damaged = bytes;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    const auto result = decode(BytesView::of(damaged));
    if (!result.ok()) {
      ++rejected;
    } else {
      EXPECT_EQ(write(result.value()), damaged) << "bit " << bit % 8 << " of byte " << bit / 8;
    }
  }
  return rejected;
}

}  // namespace ottla::log_testing
