// Sends records for ottla/_client/producer.py, and dispatches their results.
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
#include "python/src/module.h"
#include "python/src/table.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

constexpr size_t kResultsMax = 10'000'000;

// The number of records, the index of the first that failed or -1, its code, its text, whether it may be stored, and
// the number of records that are known not to be stored.
using BulkOutcome = std::tuple<uint64_t, int64_t, int32_t, py::bytes, bool, uint64_t>;

class Sending;

// A producer and its results. The tag of a record identifies its result: the address of a Delivery, or the number of a
// send_many() and the index of the record there.
class PythonProducer {
 public:
  // `delivery_type` is the class ottla.Delivery. A record that finds the buffer full waits up to `block_ms`. With a
  // transactional id, wait_for_result() reports when older producers of the same id are fenced.
  PythonProducer(const PythonClient& client, py::object delivery_type, int64_t block_ms,
                 const std::string& transactional_id)
      : client_(client.client()), delivery_type_(std::move(delivery_type)), block_(block_ms), queue_(kResultsMax) {
    if (transactional_id.empty()) {
      producer_.emplace(*client_, queue_);
      return;
    }
    start([&](uint64_t tag) { producer_.emplace(*client_, queue_, transactional_id, tag); });
  }
  ~PythonProducer() {
    {
      const GilRelease gil_release;
      producer_.reset();
    }
    try {
      const Events events = queue_.poll(0);
      for (size_t i = 0; i < events.size(); ++i) {
        if ((events.tag(i) & kIsBulk) == 0) Py_DECREF(reinterpret_cast<PyObject*>(events.tag(i)));
      }
    } catch (const Error&) {
      // In a forked child the results belong to the parent.
    }
  }
  PythonProducer(const PythonProducer&) = delete;
  PythonProducer& operator=(const PythonProducer&) = delete;

  // The function send(producer, encoding, value, key, headers, partition, timestamp), which returns the delivery. It is
  // a plain function because it is called for every record, and pybind11 would take longer to read the arguments than
  // the library needs for the record.
  static py::object send_function(py::object self) {
    static PyMethodDef method = {
        "send", reinterpret_cast<PyCFunction>(reinterpret_cast<void (*)()>(&PythonProducer::call_send)), METH_FASTCALL,
        nullptr};
    auto* producer = self.cast<PythonProducer*>();
    const py::capsule slot(producer, nullptr,
                           [](PyObject* capsule) { Py_DECREF(static_cast<PyObject*>(PyCapsule_GetContext(capsule))); });
    PyCapsule_SetContext(slot.ptr(), self.release().ptr());
    return py::reinterpret_steal<py::object>(PyCFunction_New(&method, slot.ptr()));
  }

  void begin_transaction() const { producer_->begin_transaction(); }
  void send_offsets_to_transaction(const Consumer& consumer) const {
    ottla::send_offsets_to_transaction(*producer_, consumer);
  }
  void send_group_offset_to_transaction(const std::string& group, const std::string& topic, int32_t partition,
                                        int64_t next_offset) const {
    producer_->send_group_offset_to_transaction(group, topic, partition, next_offset);
  }
  // Starts the commit or abort. wait_for_result() reports the result.
  void end_transaction(bool commit) {
    start([&](uint64_t tag) {
      commit ? producer_->commit_transaction_async(tag) : producer_->abort_transaction_async(tag);
    });
  }
  // The code of what was started last; nothing if the time is over.
  std::optional<int32_t> wait_for_result(int64_t wait_ms) {
    if (!started_) throw std::logic_error("nothing was started");
    const BulkResult& bulk = *started_->bulk;
    if (!wait_until(wait_ms, [&] { return bulk.completed == 1; })) return std::nullopt;
    return bulk.code;
  }
  // What the broker has said about that code.
  [[nodiscard]] py::bytes result_reason() const { return started_ ? py::bytes(started_->bulk->reason) : py::bytes(); }
  [[nodiscard]] bool result_may_be_stored() const { return started_ && started_->bulk->may_be_stored; }
  [[nodiscard]] py::bytes last_error(const std::string& topic) const { return producer_->last_error(topic); }

  // Waits until the delivery has its result, or all have if there is none. False: the time is over. -1 waits for ever.
  // It sends them first. Both steps have the GIL, so it never waits for a record of another thread that still lingers.
  bool wait(const py::object& delivery, int64_t wait_ms) {
    flush();
    if (delivery.is_none()) {
      const uint64_t last = close_generation();
      return wait_until(wait_ms, [&] { return is_complete(last); });
    }
    const auto* object = reinterpret_cast<DeliveryObject*>(delivery.ptr());
    return wait_until(wait_ms, [&] { return object->code != kInFlight; });
  }
  // The same for callers that do not wait.
  uint64_t close_generation() { return in_flight_.close(); }
  [[nodiscard]] bool is_complete(uint64_t generation) const { return in_flight_.is_complete(generation); }
  // Dispatches the results that have arrived, and waits for the first one.
  void poll(int64_t wait_ms) {
    sent_since_poll_ = 0;
    poll_or_wait(std::chrono::milliseconds(wait_ms));
  }
  void flush() const { producer_->start_flush(); }
  void notify_writable(const Queue& queue, uint64_t tag) const { producer_->notify_writable(queue, tag); }
  [[nodiscard]] int32_t fd() const { return queue_.fd(); }

 private:
  friend class Sending;
  using Clock = std::chrono::steady_clock;

  static constexpr uint64_t kIsBulk = uint64_t{1} << 63;  // no address has this bit
  static constexpr int kIndexBits = 40;
  static constexpr uint64_t kIndexMask = (uint64_t{1} << kIndexBits) - 1;
  static constexpr uint64_t kNumberMask = (uint64_t{1} << 23) - 1;
  static constexpr uint64_t kReservedCount = uint64_t{1} << 40;  // more records than a generation ever has
  static constexpr uint32_t kPollEvery = 4096;                   // records

  // Registers a BulkResult, and has the tag of its first record. Nobody waits for the result once this is destroyed.
  struct BulkScope {
    explicit BulkScope(PythonProducer& producer)
        : owner(producer), number(producer.next_bulk_number_++ & kNumberMask), tag(kIsBulk | number << kIndexBits) {
      producer.bulk_results_[number] = bulk;
    }
    ~BulkScope() {
      bulk->is_awaited = false;
      if (bulk->completed == bulk->sent) owner.bulk_results_.erase(number);
    }
    BulkScope(const BulkScope&) = delete;
    BulkScope& operator=(const BulkScope&) = delete;

    PythonProducer& owner;
    const uint64_t number;
    const uint64_t tag;
    const std::shared_ptr<BulkResult> bulk = std::make_shared<BulkResult>();
  };

  // Calls begin(tag), which begins something that has one result.
  template <class Begin>
  void start(Begin&& begin) {
    started_.emplace(*this);
    BulkResult& bulk = *started_->bulk;
    const uint64_t generation = in_flight_.generation();
    bulk.enter(generation);
    in_flight_.add(generation, 1);
    bulk.sent = 1;
    try {
      begin(started_->tag);
    } catch (...) {
      in_flight_.remove(generation, 1);
      bulk.sent = 0;
      throw;
    }
  }

  // Calls send(wait_ms, sent) until the buffer has space. It adds the number of accepted records to `sent`.
  template <class Send>
  void send_counted(BulkResult& bulk, Send&& send) {
    // The results may come before this thread has the GIL again, and can count the records.
    struct Reservation {
      Reservation(InFlight& all, BulkResult& result)
          : in_flight(all), bulk(result), generation(all.generation()), before(result.sent) {
        bulk.enter(generation);
        in_flight.add(generation, kReservedCount);
      }
      ~Reservation() {
        in_flight.add(generation, bulk.sent - before);
        in_flight.remove(generation, kReservedCount);
      }
      InFlight& in_flight;
      BulkResult& bulk;
      const uint64_t generation;
      const uint64_t before;
    };
    {
      const Reservation reservation(in_flight_, bulk);
      retry_while_full([&](int64_t wait_ms) { return send(wait_ms, bulk.sent); });
      sent_since_poll_ += static_cast<uint32_t>(bulk.sent - reservation.before);
    }
    if (sent_since_poll_ >= kPollEvery) poll(0);
  }

  // One thread polls for results and dispatches them, and the others wait for it. The caller has found out that its
  // result is missing, and has kept the GIL since.
  void poll_or_wait(std::chrono::milliseconds wait) {
    const uint64_t seen = poll_count_;
    Events events;
    {
      const GilRelease gil_release;
      std::unique_lock lock(mutex_);
      if (!polled_.wait_for(lock, wait, [&] { return !is_polling_ || poll_count_ != seen; }) || poll_count_ != seen)
        return;
      is_polling_ = true;
      lock.unlock();
      events = queue_.poll(wait.count());
    }
    std::vector<py::object> to_notify;  // those with callbacks or a failure
    const uint64_t* const tags = ottla_events_tags(events.handle());
    const int32_t* const codes = ottla_events_codes(events.handle());
    for (size_t i = 0, size = events.size(); i < size; ++i) {
      if ((tags[i] & kIsBulk) != 0 && codes[i] == 0) {
        i += complete_stored(tags + i, codes + i, size - i) - 1;
        continue;
      }
      if (py::object delivery = complete(events, i)) to_notify.push_back(std::move(delivery));
    }
    {
      const std::lock_guard lock(mutex_);
      is_polling_ = false;
      ++poll_count_;
    }
    polled_.notify_all();
    std::optional<py::error_already_set> raised;  // by a signal handler: the other deliveries must still be notified
    for (const py::object& delivery : to_notify) {
      try {
        delivery.attr("_on_complete")();
      } catch (const py::error_already_set& error) {
        raised.emplace(error);
      }
    }
    if (raised) throw py::error_already_set(*raised);
  }

  // Counts the first events, as long as they are stored records of one send and one generation. Returns their number.
  size_t complete_stored(const uint64_t* tags, const int32_t* codes, size_t size) {
    const auto found = bulk_results_.find(tags[0] >> kIndexBits & kNumberMask);
    BulkResult& bulk = *found->second;
    const auto generation_of = [&](uint64_t tag) { return bulk.generation_of(tag & kIndexMask); };
    const uint64_t generation = generation_of(tags[0]);
    size_t count = 1;
    while (count < size && codes[count] == 0 && tags[count] >> kIndexBits == tags[0] >> kIndexBits &&
           generation_of(tags[count]) == generation) {
      ++count;
    }
    bulk.completed += count;
    in_flight_.remove(generation, count);
    if (!bulk.is_awaited && bulk.completed == bulk.sent) bulk_results_.erase(found);
    return count;
  }

  py::object complete(const Events& events, size_t at) {
    const uint64_t tag = events.tag(at);
    const int32_t code = events.code(at);
    const std::string_view text = code == 0 ? "" : events.text(at);
    const bool may_be_stored = code != 0 && events.may_be_stored(at);
    if ((tag & kIsBulk) != 0) {
      const auto found = bulk_results_.find(tag >> kIndexBits & kNumberMask);
      BulkResult& bulk = *found->second;
      const uint64_t index = tag & kIndexMask;
      bulk.complete(static_cast<int64_t>(index), code, text, may_be_stored);
      in_flight_.remove(bulk.generation_of(index), 1);
      if (!bulk.is_awaited && bulk.completed == bulk.sent) bulk_results_.erase(found);
      return {};
    }
    auto* delivery = reinterpret_cast<DeliveryObject*>(tag);
    delivery->partition = events.partition(at);
    delivery->offset = events.offset(at);
    delivery->may_be_stored = may_be_stored ? 1 : 0;
    delivery->code = code;
    if (!text.empty()) delivery->reason = py::bytes(text.data(), text.size()).release().ptr();
    const bool is_unchecked = code != 0 && delivery->is_seen == 0 && delivery->callbacks == nullptr;
    if (is_unchecked) {
      // Another thread's flush may return before _on_complete() has run, and must still find the failure.
      py::handle(delivery->producer).attr("_unreported").attr("add")(py::handle(reinterpret_cast<PyObject*>(delivery)));
    }
    in_flight_.remove(delivery->generation, 1);
    auto held = py::reinterpret_steal<py::object>(reinterpret_cast<PyObject*>(delivery));
    return is_unchecked || delivery->callbacks != nullptr ? held : py::object();
  }

  template <class Done>
  bool wait_until(int64_t wait_ms, Done&& done) {
    const auto deadline = Clock::now() + std::chrono::milliseconds(wait_ms);
    while (!done()) {
      auto wait = std::chrono::milliseconds(kSignalCheckMs);
      if (wait_ms >= 0) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
        if (left.count() <= 0) {
          poll(0);
          return done();
        }
        wait = std::min(wait, left);
      }
      poll_or_wait(wait);
      if (PyErr_CheckSignals() != 0) throw py::error_already_set();
    }
    return true;
  }

  // Calls send(wait_ms) until the buffer has space, and dispatches results meanwhile.
  template <class Send>
  void retry_while_full(Send&& send) {
    const uint64_t generation = in_flight_.generation();
    ottla_error* error = send(0);
    const auto deadline = error == nullptr ? Clock::time_point() : Clock::now() + block_;
    while (error != nullptr) {
      const Error failure(error);
      if (failure.code() != OTTLA_ERROR_QUEUE_FULL) throw Error(failure);
      if (Clock::now() >= deadline) {
        throw_timed_out("the record was not taken within max.block.ms: " + std::string(failure.message()));
      }
      poll(0);
      if (PyErr_CheckSignals() != 0) throw py::error_already_set();
      const GilRelease gil_release;
      error = send(kSignalCheckMs);
    }
    // Another thread has begun a flush meanwhile. It waits for these records, but they were not in the buffer yet.
    if (in_flight_.generation() != generation) flush();
  }

  static PyObject* call_send(PyObject* self, PyObject* const* arguments, Py_ssize_t count) {
    auto& producer = *static_cast<PythonProducer*>(PyCapsule_GetPointer(self, nullptr));
    try {
      if (count != 7) throw py::type_error("send takes 7 arguments");
      return producer.send(arguments).release().ptr();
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
    const TopicEncoding topic_encoding(arguments[1]);
    const char* topic = text_of(topic_encoding.topic);
    const py::object encoded = topic_encoding.encode_value(arguments[2]);
    const py::object encoded_key = TopicEncoding::encode(topic_encoding.key, arguments[3]);
    const auto [value, value_size] = bytes_of(encoded.ptr(), "value");
    const auto [key, key_size] = bytes_of(encoded_key.ptr(), "key");
    const Headers headers(arguments[4]);
    const long partition = arguments[5] == Py_None ? -1 : PyLong_AsLong(arguments[5]);
    const int64_t timestamp = arguments[6] == Py_None ? -1 : PyLong_AsLongLong(arguments[6]);
    if ((partition == -1 || timestamp == -1) && PyErr_Occurred() != nullptr) throw py::error_already_set();

    auto* delivery = make_object<DeliveryObject>(reinterpret_cast<PyTypeObject*>(delivery_type_.ptr()));
    auto made = py::reinterpret_steal<py::object>(reinterpret_cast<PyObject*>(delivery));
    Py_INCREF(arguments[0]);
    Py_INCREF(topic_encoding.topic);
    delivery->producer = arguments[0];
    delivery->topic = topic_encoding.topic;
    delivery->code = kInFlight;
    delivery->partition = -1;
    delivery->offset = -1;

    py::object in_flight = made;  // the reference that the tag holds
    delivery->generation = in_flight_.generation();
    in_flight_.add(delivery->generation, 1);
    try {
      retry_while_full(
          [&, &key = key, &key_size = key_size, &value = value, &value_size = value_size](int64_t wait_ms) {
            return ottla_producer_send_with_headers(producer_->handle(), topic, static_cast<int32_t>(partition),
                                                    timestamp, key, key_size, value, value_size, headers.names.size(),
                                                    headers.names.data(), headers.values.data(), headers.sizes.data(),
                                                    wait_ms, reinterpret_cast<uint64_t>(delivery));
          });
    } catch (...) {
      in_flight_.remove(delivery->generation, 1);
      throw;
    }
    (void)in_flight.release();
    if (++sent_since_poll_ >= kPollEvery) poll(0);
    return made;
  }

  const std::shared_ptr<Client> client_;
  const py::object delivery_type_;
  const std::chrono::milliseconds block_;
  Queue queue_;
  std::optional<Producer> producer_;
  // Guarded by the GIL:
  std::map<uint64_t, std::shared_ptr<BulkResult>> bulk_results_;
  std::optional<BulkScope> started_;
  uint64_t next_bulk_number_ = 0;
  uint32_t sent_since_poll_ = 0;  // records since the last poll
  InFlight in_flight_;

  std::mutex mutex_;  // guards what follows; poll_count_ changes only while its thread also holds the GIL
  std::condition_variable polled_;
  bool is_polling_ = false;
  uint64_t poll_count_ = 0;
};

// Many records on their way through a producer, which must outlive this.
class Sending {
 public:
  explicit Sending(PythonProducer& producer) : producer_(producer), scope_(producer) {}
  virtual ~Sending() = default;

  // Sends about `count` more records. False at the end.
  virtual bool send(uint64_t count) = 0;
  // Whether send() has thrown while it offered records to the buffer. After a time-out the next call offers them again.
  [[nodiscard]] bool is_offering() const { return is_offering_; }
  [[nodiscard]] bool has_failed() const { return scope_.bulk->code != 0; }
  // Waits until all records that were sent have their results. False: the time is over.
  bool wait(int64_t wait_ms) {
    const BulkResult& bulk = *scope_.bulk;
    producer_.flush();
    return producer_.wait_until(wait_ms, [&] { return bulk.completed == bulk.sent; });
  }
  [[nodiscard]] BulkOutcome outcome() const {
    const BulkResult& bulk = *scope_.bulk;
    return {bulk.sent, bulk.first_failed, bulk.code, py::bytes(bulk.reason), bulk.may_be_stored, bulk.not_stored_count};
  }

 protected:
  // Calls send(producer, wait_ms, first_tag, taken) until the buffer has space.
  template <class Send>
  void offer(Send&& send) {
    is_offering_ = true;
    producer_.send_counted(*scope_.bulk, [&](int64_t wait_ms, uint64_t& sent) {
      size_t taken = 0;
      ottla_error* error = send(producer_.producer_->handle(), wait_ms, scope_.tag + sent, taken);
      sent += taken;
      // max.block.ms limits the wait for one record, so it begins again.
      if (taken > 0 && ottla_error_code(error) == OTTLA_ERROR_QUEUE_FULL) ottla_error_destroy(std::exchange(error, {}));
      return error;
    });
    is_offering_ = false;
  }

 private:
  PythonProducer& producer_;
  const PythonProducer::BulkScope scope_;
  bool is_offering_ = false;
};

class TableSending final : public Sending {
 public:
  TableSending(PythonProducer& producer, std::string topic, Table table)
      : Sending(producer), topic_(std::move(topic)), table_(std::move(table)) {}

  bool send(uint64_t count) override {
    bool is_at_end = false;
    offer([&](ottla_producer* producer, int64_t wait_ms, uint64_t tag, size_t& sent) {
      std::optional<GilRelease> gil_release;  // the table may need other threads of Python for its next rows
      if (PyGILState_Check() != 0) gil_release.emplace();
      ottla_error* error = nullptr;
      while (error == nullptr && !is_at_end && sent < count) {
        size_t taken = 0;
        error = ottla_producer_send_table(producer, topic_.c_str(), table_.handle(), sent == 0 ? wait_ms : 0,
                                          tag + sent, &taken);
        sent += taken;
        is_at_end = error == nullptr && taken == 0;
      }
      return error;
    });
    return !is_at_end;
  }

 private:
  const std::string topic_;
  const Table table_;
};

// The values of iterables. It stops when a record has failed.
class ValueSending final : public Sending {
 public:
  ValueSending(PythonProducer& producer, py::tuple encoding) : Sending(producer), encoding_(std::move(encoding)) {}

  // Names the next values, when the earlier ones are sent. Each function takes a value, or is None.
  void feed(const py::object& values, py::object key_of, py::object timestamp_of) {
    iterator_ = py::iter(values);
    key_of_ = std::move(key_of);
    timestamp_of_ = std::move(timestamp_of);
    // A list can be sent in pieces. Other iterables may take their time for the next value, and the one before must not
    // wait for it.
    const bool is_list = PyList_Check(values.ptr()) || PyTuple_Check(values.ptr());
    chunk_size_ = is_list && timestamp_of_.is_none() ? kChunkSize : 1;
  }

  bool send(uint64_t count) override {
    const TopicEncoding encoding(encoding_.ptr());
    const char* topic = text_of(encoding.topic);
    for (uint64_t done = 0; done < count; done += chunk_size_) {
      if (chunk_.values.empty() && (has_failed() || !fill_chunk(encoding))) return false;
      while (chunk_sent_ < chunk_.values.size()) offer_chunk(topic);
      chunk_.clear();
      chunk_sent_ = 0;
    }
    return true;
  }

 private:
  static constexpr size_t kChunkSize = 256;

  bool fill_chunk(const TopicEncoding& encoding) {
    while (chunk_.values.size() < chunk_size_) {
      const auto value = py::reinterpret_steal<py::object>(PyIter_Next(iterator_.ptr()));
      if (!value) break;
      const py::object key = key_of_.is_none() ? py::none() : key_of_(value);
      if (!timestamp_of_.is_none()) timestamp_ = timestamp_of_(value).cast<std::optional<int64_t>>();
      chunk_.add(TopicEncoding::encode(encoding.key, key.ptr()), encoding.encode_value(value.ptr()));
    }
    if (PyErr_Occurred() != nullptr) throw py::error_already_set();
    return !chunk_.values.empty();
  }

  void offer_chunk(const char* topic) {
    offer([&](ottla_producer* producer, int64_t wait_ms, uint64_t tag, size_t& taken) {
      const size_t at = chunk_sent_;
      ottla_error* error = nullptr;
      if (timestamp_) {
        error = ottla_producer_send_with_headers(producer, topic, -1, *timestamp_, chunk_.keys[at],
                                                 chunk_.key_sizes[at], chunk_.values[at], chunk_.value_sizes[at], 0,
                                                 nullptr, nullptr, nullptr, wait_ms, tag);
        taken = error == nullptr ? 1 : 0;
      } else {
        error = ottla_producer_send_many(producer, topic, -1, chunk_.values.size() - at, &chunk_.keys[at],
                                         &chunk_.key_sizes[at], &chunk_.values[at], &chunk_.value_sizes[at], wait_ms,
                                         tag, &taken);
      }
      chunk_sent_ += taken;
      return error;
    });
  }

  const py::tuple encoding_;
  py::object iterator_;
  py::object key_of_;
  py::object timestamp_of_;
  size_t chunk_size_ = 1;
  Chunk chunk_;
  size_t chunk_sent_ = 0;
  std::optional<int64_t> timestamp_;  // of the chunk's only record
};

// A table comes as a capsule of Arrow's C interface. `key` and `timestamp` name columns.
std::unique_ptr<Sending> json_table(PythonProducer& producer, std::string topic, const py::capsule& stream,
                                    const std::string& key, const std::string& timestamp, const Schema* schema,
                                    const std::optional<std::string>& message) {
  return std::make_unique<TableSending>(producer, std::move(topic),
                                        Table::typed(stream_in(stream), schema, message.value_or(""), key, timestamp));
}

std::unique_ptr<Sending> record_table(PythonProducer& producer, std::string topic, const py::capsule& stream,
                                      const Schema* key, const std::optional<std::string>& key_message,
                                      const Schema* value, const std::optional<std::string>& value_message) {
  return std::make_unique<TableSending>(
      producer, std::move(topic),
      Table::of_records(stream_in(stream), key, value, key_message.value_or(""), value_message.value_or("")));
}

}  // namespace

void add_producer(py::module_& module) {
  add_delivery(module);
  py::class_<Sending>(module, "Sending")
      .def("send", &Sending::send)
      .def("is_offering", &Sending::is_offering)
      .def("has_failed", &Sending::has_failed)
      .def("wait", &Sending::wait)
      .def("outcome", &Sending::outcome);
  py::class_<ValueSending, Sending>(module, "ValueSending")
      .def(py::init<PythonProducer&, py::tuple>(), py::keep_alive<1, 2>())
      .def("feed", &ValueSending::feed);
  py::class_<PythonProducer>(module, "Producer")
      .def(py::init<const PythonClient&, py::object, int64_t, const std::string&>(), py::arg("client"),
           py::arg("delivery_type"), py::arg("block_ms"), py::arg("transactional_id"))
      .def_property_readonly("send", &PythonProducer::send_function)
      .def("notify_writable", &PythonProducer::notify_writable)
      .def("json_table", &json_table, py::keep_alive<0, 1>(), py::arg("topic"), py::arg("stream"), py::arg("key"),
           py::arg("timestamp"), py::arg("schema"), py::arg("message"))
      .def("record_table", &record_table, py::keep_alive<0, 1>(), py::arg("topic"), py::arg("stream"),
           py::arg("key_schema"), py::arg("key_message"), py::arg("value_schema"), py::arg("value_message"))
      .def("begin_transaction", &PythonProducer::begin_transaction)
      .def("send_offsets_to_transaction", &PythonProducer::send_offsets_to_transaction)
      .def("send_group_offset_to_transaction", &PythonProducer::send_group_offset_to_transaction, py::arg("group"),
           py::arg("topic"), py::arg("partition"), py::arg("next_offset"))
      .def("end_transaction", &PythonProducer::end_transaction, py::arg("commit"))
      .def("wait_for_result", &PythonProducer::wait_for_result, py::arg("wait_ms"))
      .def("result_reason", &PythonProducer::result_reason)
      .def("result_may_be_stored", &PythonProducer::result_may_be_stored)
      .def("last_error", &PythonProducer::last_error, py::arg("topic"))
      .def("wait", &PythonProducer::wait, py::arg("delivery"), py::arg("wait_ms"))
      .def("close_generation", &PythonProducer::close_generation)
      .def("is_complete", &PythonProducer::is_complete, py::arg("generation"))
      .def("poll", &PythonProducer::poll, py::arg("wait_ms"))
      .def("flush", &PythonProducer::flush)
      .def("fd", &PythonProducer::fd);
}

}  // namespace ottla::python
