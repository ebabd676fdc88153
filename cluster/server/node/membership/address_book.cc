#include "cluster/server/node/membership/address_book.h"

#include <unistd.h>

#include <utility>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/properties.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla {
namespace {

constexpr std::string_view kFile = "ottla.nodes";

class WriteAddressBookJob final : public Job {
 public:
  static constexpr std::string_view kName = "write addresses";
  WriteAddressBookJob(Disk& disk, std::string text) : disk_(disk), text_(std::move(text)) {}
  // If this fails, the next change tries again. The file only helps.
  Step step() override {
    (void)replace_file(disk_, kFile, BytesView::of(text_)).ok();
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }

 private:
  Disk& disk_;
  std::string text_;
};

}  // namespace

bool has_address_book(const std::string& data_directory) {
  return ::access((data_directory + "/" + std::string(kFile)).c_str(), F_OK) == 0;
}

std::map<BrokerId, std::string> read_address_book(Disk& disk) {
  std::map<BrokerId, std::string> addresses;
  const auto bytes = read_whole_file(disk, kFile, limits::kPropertiesSizeMax);
  if (!bytes.ok()) return addresses;
  const auto lines = parse_properties(bytes->view().text());
  if (!lines.ok()) return addresses;
  for (const Property& line : *lines) {
    const auto id = read_integer(line.name);
    if (!id.has_value() || *id < 0 || *id > INT32_MAX || !read_endpoint(line.value).has_value()) continue;
    addresses.emplace(BrokerId(static_cast<int32_t>(*id)), line.value);
  }
  return addresses;
}

AddressBook::AddressBook(Loop& loop, JobThreads& threads, Disk& disk, const Broker& broker, FindAddress find)
    : loop_(loop), submitter_(threads, [&loop] { loop.wake(); }), disk_(disk), broker_(broker), find_(std::move(find)) {
  loop_.add_handler(*this);
}

AddressBook::~AddressBook() { loop_.remove_handler(*this); }

bool AddressBook::wants_turn() const {
  return submitter_.any_finished() || (!is_writing_ && broker_.image()->end() != seen_);
}

void AddressBook::turn(Instant) {
  submitter_.take_finished(finished_);
  if (!finished_.empty()) is_writing_ = false;
  if (is_writing_) return;
  seen_ = broker_.image()->end();
  std::string text;
  for (const auto& [id, broker] : broker_.image()->brokers()) {
    if (broker->incarnation != broker_.incarnation()) text += std::to_string(id.value()) + "=" + find_(id) + "\n";
  }
  if (text == written_) return;
  written_ = text;
  is_writing_ = true;
  submitter_.start(JobId(1), std::make_unique<WriteAddressBookJob>(disk_, std::move(text)));
}

}  // namespace ottla
