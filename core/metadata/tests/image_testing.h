// Images for tests, made by random changes that fit the image before.
#pragma once

#include <span>

#include "core/foundation/base/prng.h"
#include "core/metadata/delta.h"
#include "core/metadata/records.h"

namespace ottla::metadata_testing {

Uuid random_id(Prng& prng);

// Appends the records of one random change that is possible in this state of the cluster.
void random_change(const MetadataImage& image, Prng& prng, RecordList& records);

// The image after these records, which follow its end in its epoch. Fails the test when they cannot be applied.
ImagePtr applied(const ImagePtr& image, const RecordList& records);

// A cluster of `topics` topics of `partitions` partitions of one replica each, all on broker 1.
ImagePtr cluster_of(size_t topics, size_t partitions, std::string_view name_start = "topic-");
std::string topic_name(size_t number, std::string_view name_start = "topic-");

}  // namespace ottla::metadata_testing
