#include <cerrno>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "capi/src/arrow_parts.h"
#include "capi/src/options.h"
#include "capi/src/simulation_view.h"
#include "cluster/server/embedded/standalone_console.h"
#include "core/sim/lab/lab.h"

using ottla::Duration;
using ottla::capi::ArrayParts;
using ottla::capi::make_array;
using ottla::capi::make_schema;
using ottla::capi::mark_nulls;
using ottla::sim::Lab;
using ottla::sim::Table;

struct ottla_simulation : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_simulation";

  explicit ottla_simulation(std::unique_ptr<Lab> opened) : lab(std::move(opened)) {}

  std::mutex mutex;  // guards everything below
  const std::unique_ptr<Lab> lab;
  std::set<std::string> results;                      // that callers may still read
  std::unique_ptr<ottla::StandaloneConsole> console;  // null until somebody asks for it
};

namespace {

// --- A table as a stream with one batch

const char* format_of(Table::Kind kind) {
  switch (kind) {
    case Table::Kind::integer: return "l";
    case Table::Kind::decimal: return "g";
    case Table::Kind::text: return ottla::capi::kArrowText;
    case Table::Kind::boolean: return "b";
  }
  OTTLA_UNREACHABLE("a kind without a format");
}

ArrowArray array_of(const std::shared_ptr<const Table>& table, const Table::Column& column) {
  auto parts = std::make_unique<ArrayParts>();
  parts->owner = table;
  parts->buffers = {nullptr};
  switch (column.kind) {
    case Table::Kind::integer: parts->buffers.push_back(column.integers.data()); break;
    case Table::Kind::decimal: parts->buffers.push_back(column.decimals.data()); break;
    case Table::Kind::text:
      parts->buffers.push_back(column.bounds.data());
      parts->buffers.push_back(column.text.data());
      break;
    case Table::Kind::boolean:
      parts->bits = ottla::capi::pack_bits(column.booleans);
      parts->buffers.push_back(parts->bits.data());
      break;
  }
  const int64_t null_count = mark_nulls(column.is_set, *parts);
  return make_array(table->size(), null_count, std::move(parts));
}

struct TableStream {
  std::shared_ptr<const Table> table;
  bool is_read = false;

  [[nodiscard]] ArrowSchema schema() const {
    std::vector<ArrowSchema> columns;
    for (const Table::Column& column : table->columns()) {
      columns.push_back(make_schema(column.name, format_of(column.kind), {}, true));
    }
    return make_schema("", "+s", std::move(columns));
  }
  int next(ArrowArray& batch) {
    if (std::exchange(is_read, true)) return 0;
    auto parts = std::make_unique<ArrayParts>();
    parts->buffers = {nullptr};
    for (const Table::Column& column : table->columns()) parts->children.push_back(array_of(table, column));
    batch = make_array(table->size(), 0, std::move(parts));
    return 0;
  }
};

}  // namespace

ottla_error* ottla_simulation_open(const ottla_options* options, uint64_t seed,
                                   ottla_simulation** simulation) noexcept {
  if (ottla_error* error = clear_output(simulation, __func__, "the simulation")) return error;
  ottla::sim::LabOptions lab{.seed = seed};
  if (options != nullptr) {
    if (ottla_error* error = check(options, __func__)) return error;
    lab.node_count = static_cast<size_t>(std::max(options->values.node_count, 0));
    for (const auto& [name, value] : options->values.settings) lab.settings[name] = value;
  }
  auto opened = Lab::open(lab);
  if (!opened.ok()) return fail(opened.error());
  *simulation = new ottla_simulation(std::move(opened).value());
  return nullptr;
}

ottla_error* ottla_simulation_execute(ottla_simulation* simulation, const char* line, const char** result) noexcept {
  if (ottla_error* error = clear_output(result, __func__, "the result")) return error;
  if (ottla_error* error = check(simulation, __func__)) return error;
  if (line == nullptr) return null_argument_error(__func__, "the line");
  const std::lock_guard lock(simulation->mutex);
  auto done = simulation->lab->execute(line);
  if (!done.ok()) return fail(done.error());
  *result = simulation->results.insert(std::move(done).value()).first->c_str();
  return nullptr;
}

ottla_error* ottla_simulation_export(ottla_simulation* simulation, const char* line,
                                     struct ArrowArrayStream* stream) noexcept {
  if (ottla_error* error = clear_output(stream, __func__, "the stream")) return error;
  if (ottla_error* error = check(simulation, __func__)) return error;
  if (line == nullptr) return null_argument_error(__func__, "the line");
  const std::lock_guard lock(simulation->mutex);
  auto table = simulation->lab->table(line);
  if (!table.ok()) return fail(table.error());
  *stream = ottla::capi::make_stream(TableStream{std::make_shared<const Table>(std::move(table).value())});
  return nullptr;
}

ottla_error* ottla_simulation_rewind(ottla_simulation* simulation, int64_t to_us, ottla_simulation** earlier) noexcept {
  if (ottla_error* error = clear_output(earlier, __func__, "the simulation")) return error;
  if (ottla_error* error = check(simulation, __func__)) return error;
  const std::lock_guard lock(simulation->mutex);
  auto then = simulation->lab->rewind(Duration::from_us(to_us));
  if (!then.ok()) return fail(then.error());
  *earlier = new ottla_simulation(std::move(then).value());
  return nullptr;
}

ottla_error* ottla_simulation_console_url(ottla_simulation* simulation, const char** url) noexcept {
  if (ottla_error* error = clear_output(url, __func__, "the URL")) return error;
  if (ottla_error* error = check(simulation, __func__)) return error;
  const std::lock_guard lock(simulation->mutex);
  if (simulation->console == nullptr) {
    // A simulation has no setting that could name a proxy. Its console reaches no data, and needs the token.
    auto opened = ottla::StandaloneConsole::open({.port = 0,
                                                  .host_names = {"*"},
                                                  .link = ottla::console::Options::Link::framed,
                                                  .simulate = ottla::capi::simulate});
    if (!opened.ok()) return fail(opened.error());
    simulation->console = std::move(opened).value();
  }
  *url = simulation->results.insert(simulation->console->url(ottla::capi::simulation_page(*simulation->lab)))
             .first->c_str();
  return nullptr;
}

void ottla_simulation_destroy(ottla_simulation* simulation) noexcept { ottla::capi::destroy(simulation, __func__); }
