#include "python/src/client.h"

#include <pybind11/stl.h>

#include <memory>
#include <optional>
#include <ottla/ottla.hpp>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "python/src/errors.h"
#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"
#include "python/src/log_target.h"
#include "python/src/record.h"
#include "python/src/registry.h"
#include "python/src/table.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

// Tuples of (tag, code, text). If the result is an offset, that is the text.
py::list poll_queue(const Queue& queue, int64_t wait_ms) {
  Events events;
  poll_interruptibly(wait_ms, [&](int64_t slice_ms) {
    events = queue.poll(slice_ms);
    return events.size() > 0;
  });
  py::list results;
  for (size_t i = 0; i < events.size(); ++i) {
    const std::string offset = events.offset(i) < 0 ? "" : std::to_string(events.offset(i));
    results.append(py::make_tuple(events.tag(i), events.code(i), offset.empty() ? events.text(i) : offset));
  }
  return results;
}

void start_admin(const PythonClient& client, const std::string& operation, const std::string& arguments,
                 int64_t timeout_ms, const Queue& queue, uint64_t tag) {
  client.client()->admin(operation, arguments, timeout_ms, queue, tag);
}

void start_request(const PythonClient& client, const std::string& api, const std::string& body, const std::string& to,
                   int64_t timeout_ms, const Queue& queue, uint64_t tag) {
  client.client()->request(api, body, to, timeout_ms, queue, tag);
}

// --- Readers

py::list poll_reader(Reader& reader, const py::object& type, const py::object& topic, int64_t wait_ms) {
  const Batch batch = without_gil([&] { return reader.poll(wait_ms); });
  return batch.size() == 0 ? py::list() : records_of(batch, type, topic);
}

// The reader as an Arrow stream in a capsule, as __arrow_c_stream__ returns it. The reader is empty afterwards.
py::capsule export_reader(Reader& reader, bool text_keys, bool text_values, const py::object& keys,
                          const py::object& values, bool bad_as_null, int64_t wait_ms) {
  auto stream = std::make_unique<ArrowArrayStream>();
  std::move(reader).export_typed_to(stream.get(), text_keys, text_values, unwrap_decoder(keys).get(),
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

// --- Consumers

struct PolledBatches {
  std::shared_ptr<const Batches> batches;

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
    return {wait_for_value(
        [topic, wait_ms, source = batches, of_keys = unwrap_decoder(keys), of_values = unwrap_decoder(values)] {
          return std::make_shared<const Batches>(source->decode(topic, of_keys.get(), of_values.get(), wait_ms));
        })};
  }
};

// Each record refers to `topics[its topic]`.
py::list poll_consumer(Consumer& consumer, const py::object& type, const py::object& topics, size_t count_max,
                       int64_t wait_ms) {
  const Batch batch = without_gil([&] { return consumer.poll(wait_ms, count_max); });
  return batch.size() == 0 ? py::list() : records_of(batch, type, topics[py::str(std::string(batch.topic()))]);
}

struct NextRecord {
  std::shared_ptr<Consumer> consumer;
  py::object type;
  py::object topic;
};

// It keeps the GIL, which a busy thread would not give back for milliseconds.
PyObject* call_next_record(PyObject* self, PyObject* /*unused*/) {
  const auto& next = *static_cast<NextRecord*>(PyCapsule_GetPointer(self, nullptr));
  try {
    next.consumer->advance();
    const Batch batch = next.consumer->poll(0, 1);
    if (batch.size() == 0) Py_RETURN_NONE;
    return first_record_of(batch, next.type, next.topic).release().ptr();
  } catch (py::error_already_set& error) {
    error.restore();
  } catch (const Error& error) {
    raise(error);
  }
  return nullptr;
}

// A function that advances, and returns the next record if there is one already. It is a plain function, because
// pybind11 would take as long for the call as the library needs for the record.
py::object next_record_function(std::shared_ptr<Consumer> consumer, py::object type, py::object topic) {
  static PyMethodDef method = {"next_record", &call_next_record, METH_NOARGS, nullptr};
  const py::capsule state(new NextRecord{std::move(consumer), std::move(type), std::move(topic)},
                          [](void* next) { delete static_cast<NextRecord*>(next); });
  return py::reinterpret_steal<py::object>(PyCFunction_New(&method, state.ptr()));
}

PolledBatches poll_batches(Consumer& consumer, size_t count_max,
                           const std::vector<std::tuple<std::string, int32_t, int64_t>>& ends, int64_t wait_ms) {
  std::vector<Consumer::End> limits;
  for (const auto& [topic, partition, offset] : ends) limits.push_back({topic, partition, offset});
  const GilRelease gil_release;
  return {std::make_shared<const Batches>(consumer.poll_batches(count_max, wait_ms, limits))};
}

// Tuples of a kind and a partition.
py::list poll_rebalance(const Consumer& consumer) {
  const Events changes = consumer.poll_rebalance();
  py::list all;
  for (size_t i = 0; i < changes.size(); ++i) {
    all.append(py::make_tuple(changes.tag(i), py::make_tuple(changes.text(i), changes.partition(i))));
  }
  return all;
}

}  // namespace

Options options_of(const Settings& settings, const py::object& log) {
  Options options;
  for (const auto& [name, value] : settings) options.set(name, value);
  if (log.is_none()) return options;
  const auto target = std::make_shared<LogTarget>(log);
  options.set_log([target](LogLevel level, std::string_view line) { target->write(level, line); });
  return options;
}

PythonClient::PythonClient(const Settings& settings, const py::object& log)
    : client_(std::make_shared<Client>(options_of(settings, log))) {}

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

void add_client(py::module_& module) {
  py::class_<Queue>(module, "Queue").def(py::init<size_t>()).def("poll", &poll_queue).def("fd", &Queue::fd);
  py::class_<PythonClient>(module, "Client")
      .def(py::init<const Settings&, const py::object&>())
      .def("connect", &PythonClient::connect)
      .def("notify_connected", [](const PythonClient& client, const Queue& queue,
                                  uint64_t tag) { client.client()->notify_connected(queue, tag); })
      .def("admin", &start_admin)
      .def("request", &start_request);
  py::class_<Reader, std::shared_ptr<Reader>>(module, "Reader")
      .def(py::init(
          [](const PythonClient& client, bool follow) { return client.adopt(Reader(*client.client(), follow)); }))
      .def("add", &Reader::add)
      .def("poll", &poll_reader)
      .def("at_end", &Reader::at_end)
      .def("notify_readable", &Reader::notify_readable)
      .def("export", &export_reader);
  py::class_<PolledBatches>(module, "Batches")
      .def("partitions", &PolledBatches::partitions)
      .def("export", &PolledBatches::export_stream)
      .def("decode", &PolledBatches::decode);
  py::class_<Consumer, std::shared_ptr<Consumer>>(module, "Consumer")
      .def(py::init([](const PythonClient& client, const std::string& group, const std::vector<std::string>& topics,
                       bool follow) { return client.adopt(Consumer(*client.client(), group, topics, follow)); }))
      .def(py::init([](const PythonClient& client, const std::optional<std::string>& group, bool auto_commit) {
        return client.adopt(Consumer::create(*client.client(), group, auto_commit));
      }))
      .def("next_record_function", &next_record_function)
      .def("poll", &poll_consumer)
      .def("poll_batches", &poll_batches)
      .def("poll_rebalance", &poll_rebalance)
      .def("at_end", &Consumer::at_end)
      .def("notify_readable", &Consumer::notify_readable)
      .def("subscribe", &Consumer::subscribe)
      .def("subscribe_pattern", &Consumer::subscribe_pattern)
      .def("assign", &Consumer::assign)
      .def("seek", &Consumer::seek)
      .def("seek_to_timestamp", &Consumer::seek_to_timestamp)
      .def("pause", &Consumer::pause)
      .def("resume", &Consumer::resume)
      .def("position", &Consumer::position_async)
      .def("advance", &Consumer::advance)
      .def("rewind", &Consumer::rewind)
      .def("ack", &Consumer::ack)
      .def("has_processed", &Consumer::has_processed)
      .def("is_assignment_valid", &Consumer::is_assignment_valid)
      // Another task may have acknowledged the processed records since the caller has looked, which is no error.
      .def("ack_processed",
           [](const Consumer& consumer) {
             if (consumer.has_processed()) consumer.ack_processed();
           })
      .def("mark_committed", &Consumer::mark_committed)
      .def("commit", &Consumer::commit_acked_async)
      .def("commit_offset", &Consumer::commit_offset_async)
      .def("close", &Consumer::close_async);
}

}  // namespace ottla::python
