"""A topic is a table in DuckDB and polars. frame_to_topic.py writes the one that this reads.

Usage:
    python topic_as_table.py localhost:9092
"""

import sys

import duckdb
import ottla
import polars


def run(servers):
    with ottla.connect(servers) as kafka:
        sales = kafka.topic("sales", value="json")
        recent = sales.read(start="-1h")  # a table, for every tool that reads Arrow
        print(
            duckdb.sql(
                "select key as country, sum((value->>'price')::double) as total from recent group by key order by key"
            )
        )
        print(
            polars.DataFrame(recent).select(
                "key", polars.col("value").str.json_decode(polars.Struct({"id": polars.Int64, "price": polars.Float64}))
            )
        )


if __name__ == "__main__":
    run(sys.argv[1])
