#include "python/src/producer.h"

#include <pybind11/stl.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <ottla/ottla.hpp>
#include <string>
#include <utility>
#include <vector>

#include "python/src/client.h"
#include "python/src/delivery.h"
#include "python/src/encoded.h"
#include "python/src/errors.h"
#include "python/src/gil_release.h"
#include "python/src/in_flight.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

constexpr size_t kResultsMax = 10'000'000;

// A producer and its results. The tag of a record tells whose result it is: the address of a Delivery, or the number of a
// send_many() and the index of the record there.
class Writer {
 public:
  // `delivery_type` is the class ottla.Delivery. A record that finds no room waits up to `block_ms`. With a transactional
  // id, outcome() tells when older producers of the same id are fenced.
  Writer(const PythonClient& client, py::object delivery_type, int64_t block_ms, const std::string& transactional_id)
      : client_(client.client()), delivery_type_(std::move(delivery_type)), block_(block_ms), queue_(kResultsMax) {
    if (transactional_id.empty()) {
      producer_.emplace(*client_, queue_);
      return;
    }
    start([&](uint64_t tag) { producer_.emplace(*client_, queue_, transactional_id, tag); });
  }
  ~Writer() {
    {
      const OthersRun others_run;
      producer_.reset();
    }
    try {
      const Events events = queue_.take(0);
      for (size_t i = 0; i < events.size(); ++i) {
        if ((events.tag(i) & kIsOfMany) == 0) Py_DECREF(reinterpret_cast<PyObject*>(events.tag(i)));
      }
    } catch (const Error&) {
      // In a forked child the results belong to the parent.
    }
  }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  // The function send(outbox, writing, value, key, headers, partition, timestamp), which returns the delivery. It is a plain
  // function because it is called for every record, and pybind11 would take longer to read the arguments than the library
  // needs for the record.
  static py::object sender(py::object self) {
    static PyMethodDef method = {"send",
                                 reinterpret_cast<PyCFunction>(reinterpret_cast<void (*)()>(&Writer::call_send)),
                                 METH_FASTCALL, nullptr};
    auto* writer = self.cast<Writer*>();
    const py::capsule place(
        writer, [](PyObject* capsule) { Py_DECREF(static_cast<PyObject*>(PyCapsule_GetContext(capsule))); });
    PyCapsule_SetContext(place.ptr(), self.release().ptr());
    return py::reinterpret_steal<py::object>(PyCFunction_New(&method, place.ptr()));
  }

  // Sends the values of an iterable, and waits until all are stored. Returns their number, the index of the first that
  // failed or -1, and its code. Stops early when one has failed. `key_of` is None if there are no keys.
  std::tuple<uint64_t, int64_t, int32_t> send_many(const py::tuple& writing, const py::object& values,
                                                   const py::object& key_of) {
    const Writing how(writing.ptr());
    const char* topic = text_of(how.topic);
    const Expected expected(*this);
    Many& many = *expected.many;
    const auto iterator = py::reinterpret_steal<py::object>(PyObject_GetIter(values.ptr()));
    if (!iterator) throw py::error_already_set();
    // A list can be sent in pieces. Other iterables may take their time for the next value, and the one before must not
    // wait for it.
    const size_t chunk_size = PyList_Check(values.ptr()) || PyTuple_Check(values.ptr()) ? kChunkSize : 1;
    Chunk chunk;
    const auto send = [&] {
      const size_t size = chunk.values.size();
      const uint64_t start = many.sent;
      send_counted(many, [&](int64_t wait_ms, uint64_t& sent) {
        const size_t done = sent - start;
        size_t taken = 0;
        ottla_error* error = ottla_producer_send_many(
            producer_->handle(), topic, -1, size - done, chunk.keys.data() + done, chunk.key_sizes.data() + done,
            chunk.values.data() + done, chunk.value_sizes.data() + done, wait_ms, expected.tag + sent, &taken);
        sent += taken;
        return error;
      });
      chunk.clear();
    };
    while (many.code == 0) {
      const auto value = py::reinterpret_steal<py::object>(PyIter_Next(iterator.ptr()));
      if (!value) break;
      const py::object key = key_of.is_none() ? py::none() : key_of(value);
      chunk.add(Writing::encode(how.key, key.ptr()), how.encode_value(value.ptr()));
      if (chunk.values.size() >= chunk_size) send();
    }
    if (PyErr_Occurred() != nullptr) throw py::error_already_set();
    send();
    return finish(many);
  }

  // The same for the rows of a table, which comes as a capsule of Arrow's C interface. `key` and `timestamp`
  // name columns.
  std::tuple<uint64_t, int64_t, int32_t> send_table(const py::tuple& writing, const py::capsule& stream,
                                                    const std::string& key, const std::string& timestamp) {
    const Expected expected(*this);
    const char* topic = text_of(Writing(writing.ptr()).topic);
    auto* source = static_cast<ArrowArrayStream*>(PyCapsule_GetPointer(stream.ptr(), "arrow_array_stream"));
    if (source == nullptr) throw py::error_already_set();
    const Table table(source, key, timestamp);
    Many& many = *expected.many;
    for (uint64_t before = UINT64_MAX; many.sent != before && many.code == 0;) {
      before = many.sent;
      send_counted(many, [&](int64_t wait_ms, uint64_t& sent) {
        size_t taken = 0;
        // The table may need other threads of Python for its next rows.
        std::optional<OthersRun> others_run;
        if (PyGILState_Check() != 0) others_run.emplace();
        ottla_error* error =
            ottla_producer_send_table(producer_->handle(), topic, table.handle(), wait_ms, expected.tag + sent, &taken);
        sent += taken;
        return error;
      });
      if (PyErr_CheckSignals() != 0) throw py::error_already_set();
    }
    return finish(many);
  }

  void begin() const { producer_->begin(); }
  // Has the transaction commit that the consumer is done with all records below `next`.
  void add_offset(const py::capsule& consumer, const std::string& topic, int32_t partition, int64_t next) const {
    auto* handle = static_cast<ottla_consumer*>(PyCapsule_GetPointer(consumer.ptr(), kConsumerHandle));
    if (handle == nullptr) throw py::error_already_set();
    throw_if(ottla_producer_send_offset_to_transaction(producer_->handle(), handle, topic.c_str(), partition, next));
  }
  // Begins to end the transaction. outcome() tells how that went.
  void start_end(bool commits) {
    start([&](uint64_t tag) { commits ? producer_->commit(tag) : producer_->abort(tag); });
  }
  // The code of what was started last; nothing if the time is over.
  std::optional<int32_t> outcome(int64_t wait_ms) {
    if (!started_) throw std::logic_error("nothing was started");
    const Many& many = *started_->many;
    if (!wait_until(wait_ms, [&] { return many.settled == 1; })) return std::nullopt;
    return many.code;
  }

  // Waits until the delivery has its result, or all have if there is none. False: the time is over. -1 waits for ever.
  bool wait(const py::object& delivery, int64_t wait_ms) {
    if (delivery.is_none()) {
      const uint64_t last = close_generation();
      return wait_until(wait_ms, [&] { return is_over(last); });
    }
    const auto* one = reinterpret_cast<DeliveryObject*>(delivery.ptr());
    return wait_until(wait_ms, [&] { return one->code != kUnderWay; });
  }
  // The same for callers that do not wait.
  uint64_t close_generation() { return under_way_.close(); }
  [[nodiscard]] bool is_over(uint64_t generation) const { return under_way_.is_over(generation); }
  // Hands out the results that are there, and waits for the first one.
  void settle(int64_t wait_ms) {
    unsettled_ = 0;
    take_turn(std::chrono::milliseconds(wait_ms));
  }
  void flush() const { producer_->flush(); }
  [[nodiscard]] const Producer& producer() const { return *producer_; }
  [[nodiscard]] int32_t descriptor() const { return queue_.descriptor(); }

 private:
  using Clock = std::chrono::steady_clock;

  static constexpr uint64_t kIsOfMany = uint64_t{1} << 63;  // no address has this bit
  static constexpr int kIndexBits = 40;
  static constexpr uint64_t kNumberMask = (uint64_t{1} << 23) - 1;
  static constexpr size_t kChunkSize = 256;
  static constexpr uint64_t kHeld = uint64_t{1} << 40;  // more records than a generation ever has
  static constexpr uint32_t kSettleEvery = 4096;        // records

  // Results that are no deliveries, and the tag of the first. Nobody waits for them any more when this goes.
  struct Expected {
    explicit Expected(Writer& writer)
        : owner(writer), number(writer.next_many_++ & kNumberMask), tag(kIsOfMany | number << kIndexBits) {
      writer.manies_[number] = many;
    }
    ~Expected() {
      many->is_awaited = false;
      if (many->settled == many->sent) owner.manies_.erase(number);
    }
    Expected(const Expected&) = delete;
    Expected& operator=(const Expected&) = delete;

    Writer& owner;
    const uint64_t number;
    const uint64_t tag;
    const std::shared_ptr<Many> many = std::make_shared<Many>();
  };

  // Calls begin(tag), which begins something that has one result.
  template <class Begin>
  void start(Begin&& begin) {
    started_.emplace(*this);
    Many& many = *started_->many;
    const uint64_t generation = under_way_.generation();
    many.enter(generation);
    under_way_.add(generation, 1);
    many.sent = 1;
    try {
      begin(started_->tag);
    } catch (...) {
      under_way_.remove(generation, 1);
      many.sent = 0;
      throw;
    }
  }

  // Calls send(wait_ms, sent) until it finds room. It adds to `sent` how many records were taken.
  template <class Send>
  void send_counted(Many& many, Send&& send) {
    // The results may come before this thread has the interpreter's lock again, and can count the records.
    struct Hold {
      Hold(UnderWay& all, Many& sender)
          : under_way(all), many(sender), generation(all.generation()), before(sender.sent) {
        many.enter(generation);
        under_way.add(generation, kHeld);
      }
      ~Hold() {
        under_way.add(generation, many.sent - before);
        under_way.remove(generation, kHeld);
      }
      UnderWay& under_way;
      Many& many;
      const uint64_t generation;
      const uint64_t before;
    };
    {
      const Hold hold(under_way_, many);
      insist([&](int64_t wait_ms) { return send(wait_ms, many.sent); });
      unsettled_ += static_cast<uint32_t>(many.sent - hold.before);
    }
    if (unsettled_ >= kSettleEvery) settle(0);
  }

  std::tuple<uint64_t, int64_t, int32_t> finish(const Many& many) {
    producer_->flush();
    wait_until(-1, [&] { return many.settled == many.sent; });
    return {many.sent, many.first_failed, many.code};
  }

  // One thread waits for results and hands them out, and the others wait for it. The caller has found out that its result
  // is missing, and has kept the interpreter's lock since.
  void take_turn(std::chrono::milliseconds wait) {
    const uint64_t seen = turns_;
    Events events;
    {
      const OthersRun others_run;
      std::unique_lock lock(mutex_);
      if (!turned_.wait_for(lock, wait, [&] { return !is_taking_ || turns_ != seen; }) || turns_ != seen) return;
      is_taking_ = true;
      lock.unlock();
      events = queue_.take(wait.count());
    }
    std::vector<py::object> heard;  // those with callbacks or a failure
    for (size_t i = 0; i < events.size(); ++i) {
      if (py::object one = settle(events.tag(i), events.code(i), events.partition(i), events.offset(i))) {
        heard.push_back(std::move(one));
      }
    }
    {
      const std::lock_guard lock(mutex_);
      is_taking_ = false;
      ++turns_;
    }
    turned_.notify_all();
    std::optional<py::error_already_set> raised;  // by a signal handler: the other deliveries must be told all the same
    for (const py::object& delivery : heard) {
      try {
        delivery.attr("_settled")();
      } catch (const py::error_already_set& error) {
        raised.emplace(error);
      }
    }
    if (raised) throw py::error_already_set(*raised);
  }

  py::object settle(uint64_t tag, int32_t code, int32_t partition, int64_t offset) {
    if ((tag & kIsOfMany) != 0) {
      const auto found = manies_.find(tag >> kIndexBits & kNumberMask);
      Many& many = *found->second;
      const uint64_t index = tag & ((uint64_t{1} << kIndexBits) - 1);
      many.settle(static_cast<int64_t>(index), code);
      under_way_.remove(many.generation_of(index), 1);
      if (!many.is_awaited && many.settled == many.sent) manies_.erase(found);
      return {};
    }
    auto* delivery = reinterpret_cast<DeliveryObject*>(tag);
    delivery->partition = partition;
    delivery->offset = offset;
    delivery->code = code;
    under_way_.remove(delivery->generation, 1);
    auto held = py::reinterpret_steal<py::object>(reinterpret_cast<PyObject*>(delivery));
    const bool is_heard = delivery->callbacks != nullptr || (code != 0 && delivery->is_seen == 0);
    return is_heard ? held : py::object();
  }

  template <class Done>
  bool wait_until(int64_t wait_ms, Done&& done) {
    const auto deadline = Clock::now() + std::chrono::milliseconds(wait_ms);
    while (!done()) {
      auto wait = std::chrono::milliseconds(kLookMs);
      if (wait_ms >= 0) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
        if (left.count() <= 0) {
          settle(0);
          return done();
        }
        wait = std::min(wait, left);
      }
      take_turn(wait);
      if (PyErr_CheckSignals() != 0) throw py::error_already_set();
    }
    return true;
  }

  // Calls send(wait_ms) until it finds room, and hands out results meanwhile.
  template <class Send>
  void insist(Send&& send) {
    ottla_error* error = send(0);
    if (error == nullptr) return;
    const auto deadline = Clock::now() + block_;
    while (error != nullptr) {
      const Error why(error);
      if (why.code() != OTTLA_ERROR_QUEUE_FULL) throw Error(why);
      if (Clock::now() >= deadline) {
        throw_timed_out("the record was not taken within max.block.ms: " + std::string(why.message()));
      }
      settle(0);
      if (PyErr_CheckSignals() != 0) throw py::error_already_set();
      const OthersRun others_run;
      error = send(kLookMs);
    }
  }

  static PyObject* call_send(PyObject* self, PyObject* const* arguments, Py_ssize_t count) {
    auto& writer = *static_cast<Writer*>(PyCapsule_GetPointer(self, nullptr));
    try {
      if (count != 7) throw py::type_error("send takes 7 arguments");
      return writer.send(arguments).release().ptr();
    } catch (py::error_already_set& error) {
      error.restore();
    } catch (const py::builtin_exception& error) {
      error.set_error();
    } catch (const Error& error) {
      raise(error);
    }
    return nullptr;
  }

  py::object send(PyObject* const* arguments) {
    const Writing how(arguments[1]);
    const char* topic = text_of(how.topic);
    const py::object encoded = how.encode_value(arguments[2]);
    const py::object encoded_key = Writing::encode(how.key, arguments[3]);
    const auto [value, value_size] = bytes_of(encoded.ptr(), "value");
    const auto [key, key_size] = bytes_of(encoded_key.ptr(), "key");
    const Headers headers(arguments[4]);
    const long partition = arguments[5] == Py_None ? -1 : PyLong_AsLong(arguments[5]);
    const int64_t timestamp = arguments[6] == Py_None ? -1 : PyLong_AsLongLong(arguments[6]);
    if ((partition == -1 || timestamp == -1) && PyErr_Occurred() != nullptr) throw py::error_already_set();

    auto* delivery = make_object<DeliveryObject>(reinterpret_cast<PyTypeObject*>(delivery_type_.ptr()));
    auto made = py::reinterpret_steal<py::object>(reinterpret_cast<PyObject*>(delivery));
    Py_INCREF(arguments[0]);
    Py_INCREF(how.topic);
    delivery->outbox = arguments[0];
    delivery->topic = how.topic;
    delivery->code = kUnderWay;
    delivery->partition = -1;
    delivery->offset = -1;

    py::object under_way = made;  // the reference that the tag is
    delivery->generation = under_way_.generation();
    under_way_.add(delivery->generation, 1);
    try {
      insist([&, &key = key, &key_size = key_size, &value = value, &value_size = value_size](int64_t wait_ms) {
        return ottla_producer_send_with_headers(producer_->handle(), topic, static_cast<int32_t>(partition), timestamp,
                                                key, key_size, value, value_size, headers.names.size(),
                                                headers.names.data(), headers.values.data(), headers.sizes.data(),
                                                wait_ms, reinterpret_cast<uint64_t>(delivery));
      });
    } catch (...) {
      under_way_.remove(delivery->generation, 1);
      throw;
    }
    (void)under_way.release();
    if (++unsettled_ >= kSettleEvery) settle(0);
    return made;
  }

  const std::shared_ptr<Client> client_;
  const py::object delivery_type_;
  const std::chrono::milliseconds block_;
  Queue queue_;
  std::optional<Producer> producer_;
  // Guarded by the interpreter's lock:
  std::map<uint64_t, std::shared_ptr<Many>> manies_;
  std::optional<Expected> started_;
  uint64_t next_many_ = 0;
  uint32_t unsettled_ = 0;  // records since results were handed out
  UnderWay under_way_;

  std::mutex mutex_;  // guards what follows; turns_ changes only while its thread also holds the interpreter's lock
  std::condition_variable turned_;
  bool is_taking_ = false;
  uint64_t turns_ = 0;
};

}  // namespace

const Producer& producer_in(const py::handle& object) { return object.cast<const Writer&>().producer(); }

void add_writer(py::module_& module) {
  add_delivery(module);
  py::class_<Writer>(module, "Writer")
      .def(py::init<const PythonClient&, py::object, int64_t, const std::string&>(), py::arg("client"),
           py::arg("delivery_type"), py::arg("block_ms"), py::arg("transactional_id"))
      .def_property_readonly("send", &Writer::sender)
      .def("send_many", &Writer::send_many, py::arg("writing"), py::arg("values"), py::arg("key_of"))
      .def("send_table", &Writer::send_table, py::arg("writing"), py::arg("stream"), py::arg("key"),
           py::arg("timestamp"))
      .def("begin", &Writer::begin)
      .def("add_offset", &Writer::add_offset, py::arg("consumer"), py::arg("topic"), py::arg("partition"),
           py::arg("next"))
      .def("start_end", &Writer::start_end, py::arg("commits"))
      .def("outcome", &Writer::outcome, py::arg("wait_ms"))
      .def("wait", &Writer::wait, py::arg("delivery"), py::arg("wait_ms"))
      .def("close_generation", &Writer::close_generation)
      .def("is_over", &Writer::is_over, py::arg("generation"))
      .def("settle", py::overload_cast<int64_t>(&Writer::settle), py::arg("wait_ms"))
      .def("flush", &Writer::flush)
      .def("descriptor", &Writer::descriptor);
}

}  // namespace ottla::python
