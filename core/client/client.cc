#include "core/client/client.h"

#include <algorithm>

#include "core/client/share/share_consumer.h"

namespace ottla {

namespace {

template <class T>
void end(T& client, std::vector<std::unique_ptr<T>>& active, std::vector<std::unique_ptr<T>>& ended) {
  const auto at = std::ranges::find(active, &client, &std::unique_ptr<T>::get);
  OTTLA_ASSERT(at != active.end());
  ended.push_back(std::move(*at));
  active.erase(at);
}

}  // namespace

Client::Client(Options options)
    : network_(std::move(options.network)), metadata_(network_, options.metadata), admin_(network_, metadata_) {}
Client::~Client() = default;

ShareConsumer& Client::add_share_consumer(ShareConsumerOptions options) {
  return *share_consumers_.emplace_back(
      std::make_unique<ShareConsumer>(network_, metadata_, admin_, std::move(options)));
}

void Client::remove(Producer& producer) { end(producer, producers_, ended_producers_); }
void Client::remove(Fetcher& fetcher) { end(fetcher, fetchers_, ended_fetchers_); }
void Client::remove(GroupConsumer& consumer) { end(consumer, consumers_, ended_consumers_); }
void Client::remove(ShareConsumer& consumer) {
  consumer.abandon();
  end(consumer, share_consumers_, ended_share_consumers_);
}

void Client::tick(Instant now) {
  network_.tick(now);
  for (const auto& fetcher : fetchers_) fetcher->tick();
  for (const auto& producer : producers_) producer->tick();
  for (const auto& consumer : consumers_) consumer->tick();
  for (const auto& consumer : share_consumers_) consumer->tick();
  admin_.tick();
  std::erase_if(ended_producers_, [](const auto& ended) { return !ended->awaits_response(); });
  std::erase_if(ended_fetchers_, [](const auto& ended) { return !ended->awaits_response(); });
  std::erase_if(ended_consumers_, [](const auto& ended) { return !ended->awaits_response(); });
  std::erase_if(ended_share_consumers_, [](const auto& ended) { return !ended->awaits_response(); });
  metadata_.tick();  // last, so that this turn's request includes the topics that the others need
}

Instant Client::next_deadline() const {
  Instant next = std::min({network_.next_deadline(), metadata_.next_deadline(), admin_.next_deadline()});
  for (const auto& producer : producers_) next = std::min(next, producer->next_deadline());
  for (const auto& fetcher : fetchers_) next = std::min(next, fetcher->next_deadline());
  for (const auto& consumer : consumers_) next = std::min(next, consumer->next_deadline());
  for (const auto& consumer : share_consumers_) next = std::min(next, consumer->next_deadline());
  return next;
}

}  // namespace ottla
