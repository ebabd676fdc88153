// Mirrors topics of a source into Ottla, with the same offsets, and promotes the mirrors to ordinary topics.
// docs/internals/mirror.md explains the protocol.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/clients/mirror/target.h"

namespace ottla::mirror {

struct CopyOptions {
  TopicFilter topics{};
  int64_t rate = 0;  // bytes per second from the source; 0: no throttle
  int16_t replication_factor = -1;
  bool with_acls = false;
  bool with_quotas = false;
};

// Creates the mirrors, and keeps their records, settings, groups and schemas up to date. It retries whatever fails, and
// returns when all of them have been promoted. It throws an Error if its first look finds a topic to refuse, and no
// mirror. Otherwise it calls `started` after that look.
void run_mirror(Host& host, const Cluster& source, const Cluster& target, const CopyOptions& options,
                std::function<void()> started = nullptr);

struct Promotion {
  std::vector<std::string> topics;
  // The number of aborted transactions in each topic.
  std::map<std::string, int64_t> aborted_counts{};
  size_t group_count = 0;
};

// The mirrors that the filter chooses, without the topics of an unfinished restore. Throws an Error if there is none.
std::vector<MirrorTopic> choose_mirrors(std::vector<MirrorTopic> all, const TopicFilter& filter);

// Copies what is left until the source has stood still for `quiet`, and promotes the mirrors. If that does not happen
// within `timeout`, it throws an Error that says why, and they stay mirrors.
Promotion promote(Host& host, const Cluster& source, const Cluster& target, std::vector<MirrorTopic> topics,
                  const CopyOptions& options, Duration quiet, Duration timeout);

// Promotes the mirrors as they are, without the source.
Promotion fail_over(Host& host, const Cluster& target, std::vector<MirrorTopic> topics);

}  // namespace ottla::mirror
