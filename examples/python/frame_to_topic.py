"""A data frame becomes a topic.

Usage:
    python frame_to_topic.py localhost:9092
"""

import sys

import ottla
import polars


def run(servers):
    frame = polars.DataFrame({"id": [1, 2, 3, 4], "country": ["de", "fr", "de", "it"], "price": [3.5, 2.0, 4.5, 1.0]})
    with ottla.connect(servers) as kafka:
        kafka.create_topic("sales", partitions=3, exist_ok=True)
        sales = kafka.topic("sales", value="json")
        count = sales.send_many(
            frame, key="country"
        )  # a row is a record, and its columns are the fields of a JSON object
        print(count, "rows are stored")


if __name__ == "__main__":
    run(sys.argv[1])
