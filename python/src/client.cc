#include "python/src/client.h"

#include <pybind11/stl.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <ottla/ottla.hpp>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"
#include "python/src/log_target.h"
#include "python/src/record.h"
#include "python/src/registry.h"
#include "python/src/table.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

Options options_of(const std::vector<std::pair<std::string, std::string>>& settings) {
  Options options;
  for (const auto& [name, value] : settings) options.set(name, value);
  return options;
}

std::pair<int32_t, std::string> await_only_event(const Queue& queue) {
  Events events;
  poll_interruptibly(-1, [&](int64_t slice_ms) {
    events = queue.poll(slice_ms);
    return events.size() > 0;
  });
  return {events.code(0), std::string(events.text(0))};
}

class RangeReader {
 public:
  RangeReader(const PythonClient& client, bool follow)
      : client_(client.client()), reader_(std::make_unique<Reader>(*client_, follow)) {}
  ~RangeReader() {
    const GilRelease gil_release;
    reader_.reset();
  }
  RangeReader(const RangeReader&) = delete;
  RangeReader& operator=(const RangeReader&) = delete;

  void add(const std::string& topic, int32_t partition, int64_t start, int64_t end) const {
    const GilRelease gil_release;
    reader_->add(topic, partition, start, end);
  }
  [[nodiscard]] py::object poll(const py::object& type, const py::object& topic, int64_t wait_ms) const {
    return poll_records(*reader_, type, topic, wait_ms);
  }
  [[nodiscard]] bool at_end() const { return reader_->at_end(); }
  [[nodiscard]] const Reader& reader() const { return *reader_; }
  // The reader as an Arrow stream in a capsule, as __arrow_c_stream__ returns it. This object is empty afterwards.
  [[nodiscard]] py::capsule export_stream(bool text_keys, bool text_values, const py::object& keys,
                                          const py::object& values, bool bad_as_null, int64_t wait_ms) {
    auto stream = std::make_unique<ArrowArrayStream>();
    std::move(*reader_).export_typed_to(stream.get(), text_keys, text_values, unwrap_decoder(keys).get(),
                                        unwrap_decoder(values).get(), bad_as_null, wait_ms);
    const auto release = [](PyObject* capsule) {
      auto* owned = static_cast<ArrowArrayStream*>(PyCapsule_GetPointer(capsule, "arrow_array_stream"));
      if (owned->release != nullptr) {
        const GilRelease gil_release;
        owned->release(owned);
      }
      delete owned;
    };
    return py::capsule(stream.release(), "arrow_array_stream", release);
  }

 private:
  std::shared_ptr<Client> client_;
  std::unique_ptr<Reader> reader_;
};

py::list list_of_changes(const Events& changes) {
  py::list rebalance;
  for (size_t i = 0; i < changes.size(); ++i) {
    rebalance.append(py::make_tuple(changes.tag(i), py::make_tuple(changes.text(i), changes.partition(i))));
  }
  return rebalance;
}

struct PolledBatches {
  std::shared_ptr<const Batches> batches;
  bool is_waiting = false;  // no position has moved, and one still can

  // Tuples of the topic, the partition, the number of records, and the start, next and end offsets.
  [[nodiscard]] py::list partitions() const {
    py::list all;
    for (const Batches::Partition& partition : batches->partitions()) {
      all.append(py::make_tuple(partition.topic, partition.partition, partition.record_count, partition.start_offset,
                                partition.next_offset, partition.end_offset));
    }
    return all;
  }
  [[nodiscard]] py::capsule export_stream(const std::string& topic) const {
    return capsule_of_stream(batches->table(topic));
  }
  [[nodiscard]] PolledBatches decode(const std::string& topic, const py::object& keys, const py::object& values,
                                     int64_t wait_ms) const {
    const auto decoded = std::make_shared<std::shared_ptr<const Batches>>();
    wait_for([decoded, topic, wait_ms, source = batches, of_keys = unwrap_decoder(keys),
              of_values = unwrap_decoder(values)] {
      *decoded = std::make_shared<const Batches>(source->decode(topic, of_keys.get(), of_values.get(), wait_ms));
    });
    return {*decoded};
  }
};

class GroupConsumer {
 public:
  GroupConsumer(const PythonClient& client, const std::string& group, const std::vector<std::string>& topics,
                bool follow)
      : client_(client.client()), consumer_(std::make_shared<Consumer>(*client_, group, topics, follow)) {}
  // One for subscribe() or assign().
  GroupConsumer(const PythonClient& client, const std::optional<std::string>& group, bool auto_commit)
      : client_(client.client()),
        consumer_(std::make_shared<Consumer>(Consumer::create(*client_, group, auto_commit))) {}
  ~GroupConsumer() {
    const GilRelease gil_release;
    consumer_.reset();
  }
  GroupConsumer(const GroupConsumer&) = delete;
  GroupConsumer& operator=(const GroupConsumer&) = delete;

  // Appends the next records to `into`, and returns the member's incarnation in which they came; 0 if none came. They
  // must be there before a signal handler can raise, or they would be lost.
  [[nodiscard]] int64_t poll(const py::object& type, const py::object& topic, int64_t wait_ms,
                             const py::object& into) const {
    int64_t incarnation = 0;
    const py::object records = poll_records(*consumer_, type, topic, wait_ms, &incarnation);
    if (records.is_none()) return 0;
    into.attr("extend")(records);
    return incarnation;
  }
  // The same for subscribe() and assign(): each record refers to `topics[its topic]`. Returns the assignment changes,
  // as tuples of a kind and a partition, and returns early if there are any.
  [[nodiscard]] py::list poll_with_rebalance(const py::object& type, const py::object& topics, int64_t wait_ms,
                                             const py::object& into) const {
    Batch batch;
    Events changes;
    poll_interruptibly(wait_ms, [&](int64_t slice_ms) {
      batch = consumer_->poll(slice_ms);
      if (batch.size() == 0) changes = consumer_->poll_rebalance();
      return batch.size() > 0 || changes.size() > 0;
    });
    if (batch.size() > 0) into.attr("extend")(records_of(batch, type, topics[py::str(std::string(batch.topic()))]));
    return list_of_changes(changes);
  }
  // The same for all partitions at once: it appends one PolledBatches. Changes come only if no position has moved.
  [[nodiscard]] py::list poll_batches(size_t max_records,
                                      const std::vector<std::tuple<std::string, int32_t, int64_t>>& ends,
                                      int64_t wait_ms, py::list into) const {
    std::vector<Consumer::End> limits;
    for (const auto& [topic, partition, offset] : ends) limits.push_back({topic, partition, offset});
    PolledBatches polled;
    Events changes;
    poll_interruptibly(wait_ms, [&](int64_t slice_ms) {
      polled.batches = std::make_shared<const Batches>(consumer_->poll_batches(max_records, slice_ms, limits));
      const auto partitions = polled.batches->partitions();
      const bool has_moved = std::any_of(partitions.begin(), partitions.end(), [](const auto& partition) {
        return partition.next_offset > partition.start_offset;
      });
      if (!has_moved) changes = consumer_->poll_rebalance();
      polled.is_waiting = !has_moved && !consumer_->at_end();
      return !polled.is_waiting || changes.size() > 0;
    });
    into.append(std::move(polled));
    return list_of_changes(changes);
  }
  void subscribe(const std::vector<std::string>& topics) const { consumer_->subscribe(topics); }
  void subscribe_pattern(const std::string& pattern) const { consumer_->subscribe_pattern(pattern); }
  void assign(const std::vector<std::pair<std::string, int32_t>>& partitions) const { consumer_->assign(partitions); }
  void seek(const std::string& topic, int32_t partition, int64_t offset) const {
    consumer_->seek(topic, partition, offset);
  }
  void seek_to_timestamp(const std::string& topic, int32_t partition, int64_t timestamp) const {
    consumer_->seek_to_timestamp(topic, partition, timestamp);
  }
  void pause(const std::string& topic, int32_t partition) const { consumer_->pause(topic, partition); }
  void resume(const std::string& topic, int32_t partition) const { consumer_->resume(topic, partition); }
  [[nodiscard]] bool at_end() const { return consumer_->at_end(); }
  void store_offset(const std::string& topic, int32_t partition, int64_t next_offset) const {
    consumer_->store_offset(topic, partition, next_offset);
  }
  void ack(const std::string& topic, int32_t partition, int64_t offset) const {
    consumer_->ack(topic, partition, offset);
  }
  [[nodiscard]] bool is_assignment_valid() const { return consumer_->is_assignment_valid(); }
  // A transaction has committed this offset.
  void mark_committed(const std::string& topic, int32_t partition, int64_t next_offset) const {
    consumer_->mark_committed(topic, partition, next_offset);
  }
  // For Producer.send_offset_to_transaction.
  [[nodiscard]] py::capsule handle() const { return py::capsule(consumer_->handle(), kConsumerHandle); }
  void commit(int64_t wait_ms) const {
    wait_for([consumer = consumer_, wait_ms] { consumer->commit(wait_ms); });
  }
  void close() const {
    wait_for([consumer = consumer_] { consumer->close(); });
  }
  [[nodiscard]] const Consumer& consumer() const { return *consumer_; }

 private:
  std::shared_ptr<Client> client_;
  std::shared_ptr<Consumer> consumer_;
};

}  // namespace

const Reader& unwrap_reader(const py::handle& object) { return object.cast<const RangeReader&>().reader(); }
const Consumer& unwrap_consumer(const py::handle& object) { return object.cast<const GroupConsumer&>().consumer(); }

PythonClient::PythonClient(const std::vector<std::pair<std::string, std::string>>& settings, const py::object& log) {
  Options options = options_of(settings);
  const auto target = std::make_shared<LogTarget>(log);
  options.set_log([target](LogLevel level, std::string_view line) { target->write(level, line); });
  client_ = std::make_shared<Client>(options);
}

PythonClient::~PythonClient() {
  const GilRelease gil_release;
  client_.reset();
}

void PythonClient::connect(int64_t wait_ms) const {
  std::optional<Error> failure;
  const bool connected = poll_interruptibly(wait_ms, [&](int64_t slice_ms) {
    try {
      client_->connect(slice_ms);
      return true;
    } catch (const Error& error) {
      if (!error.is_retriable()) throw;
      failure = error;
      return false;
    }
  });
  if (!connected) throw Error(*failure);
}

std::pair<int32_t, std::string> PythonClient::request(const std::string& api, const std::string& body,
                                                      const std::string& to, int64_t timeout_ms) const {
  const Queue queue(1);
  client_->request(api, body, to, timeout_ms, queue, 0);
  return await_only_event(queue);
}

std::pair<int32_t, std::string> PythonClient::admin(const std::string& operation, const std::string& arguments,
                                                    int64_t timeout_ms) const {
  const Queue queue(1);
  client_->admin(operation, arguments, timeout_ms, queue, 0);
  return await_only_event(queue);
}

void add_client(py::module_& module) {
  py::class_<PythonClient>(module, "Client")
      .def(py::init<const std::vector<std::pair<std::string, std::string>>&, const py::object&>(), py::arg("settings"),
           py::arg("log"))
      .def("connect", &PythonClient::connect, py::arg("wait_ms"))
      .def("admin", &PythonClient::admin, py::arg("operation"), py::arg("arguments"), py::arg("timeout_ms"))
      .def("request", &PythonClient::request, py::arg("api"), py::arg("body"), py::arg("to"), py::arg("timeout_ms"));
  py::class_<RangeReader>(module, "Reader")
      .def(py::init<const PythonClient&, bool>(), py::arg("client"), py::arg("follow"))
      .def("add", &RangeReader::add, py::arg("topic"), py::arg("partition"), py::arg("start"), py::arg("end"))
      .def("poll", &RangeReader::poll, py::arg("type"), py::arg("topic"), py::arg("wait_ms"))
      .def("at_end", &RangeReader::at_end)
      .def("export", &RangeReader::export_stream, py::arg("text_keys"), py::arg("text_values"), py::arg("keys"),
           py::arg("values"), py::arg("bad_as_null"), py::arg("wait_ms"));
  py::class_<PolledBatches>(module, "Batches")
      .def("partitions", &PolledBatches::partitions)
      .def("is_waiting", [](const PolledBatches& polled) { return polled.is_waiting; })
      .def("export", &PolledBatches::export_stream, py::arg("topic"))
      .def("decode", &PolledBatches::decode, py::arg("topic"), py::arg("keys"), py::arg("values"), py::arg("wait_ms"));
  py::class_<GroupConsumer>(module, "Consumer")
      .def(py::init<const PythonClient&, const std::string&, const std::vector<std::string>&, bool>(),
           py::arg("client"), py::arg("group"), py::arg("topics"), py::arg("follow"))
      .def(py::init<const PythonClient&, const std::optional<std::string>&, bool>(), py::arg("client"),
           py::arg("group"), py::arg("auto_commit"))
      .def("poll_with_rebalance", &GroupConsumer::poll_with_rebalance, py::arg("type"), py::arg("topics"),
           py::arg("wait_ms"), py::arg("into"))
      .def("poll_batches", &GroupConsumer::poll_batches, py::arg("max_records"), py::arg("ends"), py::arg("wait_ms"),
           py::arg("into"))
      .def("subscribe", &GroupConsumer::subscribe, py::arg("topics"))
      .def("subscribe_pattern", &GroupConsumer::subscribe_pattern, py::arg("pattern"))
      .def("assign", &GroupConsumer::assign, py::arg("partitions"))
      .def("seek", &GroupConsumer::seek, py::arg("topic"), py::arg("partition"), py::arg("offset"))
      .def("seek_to_timestamp", &GroupConsumer::seek_to_timestamp, py::arg("topic"), py::arg("partition"),
           py::arg("timestamp"))
      .def("pause", &GroupConsumer::pause, py::arg("topic"), py::arg("partition"))
      .def("resume", &GroupConsumer::resume, py::arg("topic"), py::arg("partition"))
      .def("poll", &GroupConsumer::poll, py::arg("type"), py::arg("topic"), py::arg("wait_ms"), py::arg("into"))
      .def("at_end", &GroupConsumer::at_end)
      .def("store_offset", &GroupConsumer::store_offset, py::arg("topic"), py::arg("partition"), py::arg("next_offset"))
      .def("ack", &GroupConsumer::ack, py::arg("topic"), py::arg("partition"), py::arg("offset"))
      .def("is_assignment_valid", &GroupConsumer::is_assignment_valid)
      .def("mark_committed", &GroupConsumer::mark_committed, py::arg("topic"), py::arg("partition"),
           py::arg("next_offset"))
      .def("handle", &GroupConsumer::handle)
      .def("commit", &GroupConsumer::commit, py::arg("wait_ms"))
      .def("close", &GroupConsumer::close);
}

}  // namespace ottla::python
