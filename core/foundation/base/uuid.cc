#include "core/foundation/base/uuid.h"

#include <algorithm>

#include "core/foundation/base/base64.h"

namespace ottla {
namespace {

constexpr size_t kTextSize = 22;  // 128 bits at 6 for each character; the last one carries 2

// Kafka reserves the ids 0 to 99. Zero means none, and one is the metadata topic.
bool is_reserved(const Uuid& id) {
  for (size_t i = 0; i < 15; ++i) {
    if (id.bytes[i] != 0) return false;
  }
  return id.bytes[15] < 100;
}

}  // namespace

Uuid Uuid::random(Entropy& entropy) {
  Uuid id;
  do {
    entropy.fill(id.bytes);
    id.bytes[6] = static_cast<uint8_t>((id.bytes[6] & 0x0f) | 0x40);
    id.bytes[8] = static_cast<uint8_t>((id.bytes[8] & 0x3f) | 0x80);
  } while (is_reserved(id) || id.text().front() == '-');
  return id;
}

std::string Uuid::text() const { return base64url_encode({bytes.data(), bytes.size()}); }

std::optional<Uuid> Uuid::parse(std::string_view text) {
  if (text.size() != kTextSize || text.find_first_of("+/=") != text.npos) return std::nullopt;
  const auto decoded = base64url_decode(text);
  if (!decoded) return std::nullopt;
  Uuid id;
  std::ranges::copy(decoded->view(), id.bytes.begin());
  return id;
}

}  // namespace ottla
