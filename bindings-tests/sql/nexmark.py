"""The Nexmark workload: an auction site's persons, auctions and bids, and the queries about them.

The proportions and the questions are Nexmark's. The generator and the texts are ours, and the records are smaller: a
bid has about 120 bytes of JSON. The tests and `make bench-sql` share this file.
"""

import dataclasses
import re

from ottla.sql.database import connect

PARTITIONS = 3
BEGINNING = "TIMESTAMP '2025-01-01 23:59:30'"  # so that the daily reports have two days
COLUMNS = {
    "person": {"id": "BIGINT", "name": "VARCHAR", "city": "VARCHAR", "state": "VARCHAR", "ts": "TIMESTAMP"},
    "auction": {
        "id": "BIGINT",
        "item": "VARCHAR",
        "reserve": "BIGINT",
        "seller": "BIGINT",
        "category": "BIGINT",
        "expires": "TIMESTAMP",
        "ts": "TIMESTAMP",
    },
    "bid": {
        "auction": "BIGINT",
        "bidder": "BIGINT",
        "price": "BIGINT",
        "channel": "VARCHAR",
        "url": "VARCHAR",
        "ts": "TIMESTAMP",
    },
    "shelf": {"id": "BIGINT", "label": "VARCHAR"},  # a table that does not change
}
STREAMS = ("person", "auction", "bid")

# Event n is a function of n alone. Of 50 events, one is a person, three are auctions and 46 are bids. Ids rise with
# time. Half of the bids go to a hot auction, and the others to one of the last 100, or to one of the next ten. Three
# of four bidders and sellers are hot, and the others are among the last 1,000 persons, or the next ten.
GENERATOR = f"""
CREATE MACRO draw(n, salt, count) AS (hash(n * 16 + salt) >> 1)::BIGINT % count;
CREATE MACRO pick(n, salt, choices) AS choices[1 + draw(n, salt, len(choices))];
CREATE MACRO recent(n, salt, newest, count) AS newest + 10 - draw(n, salt, least(newest + 1, count) + 10);
CREATE MACRO someone(n, hot) AS 1000 + if(draw(n, 0, 4) > 0, n // 5000 * 100 + hot, recent(n, 1, n // 50, 1000));
CREATE MACRO amount(n) AS round(100 * pow(10, draw(n, 2, 6000000) / 1e6))::BIGINT;
CREATE MACRO time_of(n, rate) AS epoch_ms(epoch_ms({BEGINNING}) + n::BIGINT * 1000 // rate);
CREATE MACRO persons(low, high, rate) AS TABLE
  SELECT n, 1000 + n // 50 AS id,
    pick(n, 3, ['Ann', 'Bo', 'Cem', 'Dana', 'Eli']) || ' ' || pick(n, 4, ['Ito', 'Khan', 'Lund', 'Mora']) AS name,
    pick(n, 5, ['Bend', 'Boise', 'Fresno', 'Laramie', 'Tacoma', 'Yuma']) AS city,
    pick(n, 6, ['AZ', 'CA', 'ID', 'OR', 'WA', 'WY']) AS state, time_of(n, rate) AS ts
  FROM range(low, high) AS events(n) WHERE n % 50 = 0;
CREATE MACRO auctions(low, high, rate) AS TABLE
  SELECT n, 1000 + n // 50 * 3 + n % 50 - 1 AS id, 'item ' || draw(n, 3, 100000) AS item, amount(n) AS reserve,
    someone(n, 0) AS seller, 10 + draw(n, 4, 5) AS category, time_of(n + 1 + draw(n, 5, 3333), rate) AS expires,
    time_of(n, rate) AS ts
  FROM range(low, high) AS events(n) WHERE n % 50 BETWEEN 1 AND 3;
CREATE MACRO bids(low, high, rate) AS TABLE
  SELECT n,
    1000 + if(draw(n, 3, 2) = 0, (n // 50 * 3 + 2) // 100 * 100, recent(n, 4, n // 50 * 3 + 2, 100)) AS auction,
    someone(n, 1) AS bidder, amount(n) AS price,
    if(draw(n, 5, 2) = 0, pick(n, 6, ['web', 'app', 'mail', 'phone']), 'ad-' || draw(n, 6, 100)) AS channel,
    concat('/', draw(n, 7, 100), '/', draw(n, 8, 100), '/', draw(n, 9, 100), if(draw(n, 10, 10) > 0, '?ch=', '?no='),
      draw(n, 11, 1000)) AS url,
    time_of(n, rate) AS ts
  FROM range(low, high) AS events(n) WHERE n % 50 > 3;
CREATE TABLE shelf AS SELECT n, n AS id, 'shelf ' || n AS label FROM range(10000) AS shelves(n);
"""


@dataclasses.dataclass(frozen=True)
class Query:
    kind: str  # STREAM or TABLE
    select: str
    final: bool = False  # EMIT FINAL; it selects window_end
    retention: bool = False  # it has a join without a time bound

    @property
    def sources(self):
        return [name for name in COLUMNS if re.search(rf"(FROM |JOIN |(tumble|hop|session)\(){name}\b", self.select)]

    def statement(self, name):
        """No partition counts as idle, so no record is late, however slowly it is sent."""
        options = "idle = 'never', retention = '7d'" if self.retention else "idle = 'never'"
        return f"CREATE {self.kind} {name} WITH ({options}) AS {self.select}{' EMIT FINAL' if self.final else ''}"


DAY = "CAST(ts AS DATE) AS day"
RANKS = {"low": "price < 10000", "middle": "price >= 10000 AND price < 1000000", "high": "price >= 1000000"}
WINNING = """SELECT a.id, a.seller, a.category, a.expires, max(b.price) AS price
    FROM auction a JOIN bid b ON b.auction = a.id AND b.ts BETWEEN a.ts AND a.expires
    GROUP BY a.id, a.seller, a.category, a.expires"""


def by_rank(**counts):
    """Each count for all bids, and for those of each rank."""
    filters = {"all": "", **{rank: f" FILTER (WHERE {condition})" for rank, condition in RANKS.items()}}
    return ", ".join(
        f"{count}{only} AS {name}_{rank}" for name, count in counts.items() for rank, only in filters.items()
    )


REPORT = by_rank(bids="count(*)", bidders="count(DISTINCT bidder)", auctions="count(DISTINCT auction)")

# q10 writes files, and q12 uses processing time.
QUERIES = {
    # Every bid.
    "q0": Query("STREAM", "SELECT auction, bidder, price, channel, url, ts FROM bid"),
    # Prices in another currency.
    "q1": Query("STREAM", "SELECT auction, bidder, 0.908 * price AS price, ts FROM bid"),
    # The bids of some auctions.
    "q2": Query("STREAM", "SELECT auction, price FROM bid WHERE auction % 123 = 0"),
    # Who sells in one category, in three states?
    "q3": Query(
        "STREAM",
        """SELECT p.name, p.city, p.state, a.id FROM auction a JOIN person p ON a.seller = p.id
        WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA')""",
        retention=True,
    ),
    # The average winning price of each category.
    "q4": Query("TABLE", f"SELECT category, avg(price) AS price FROM ({WINNING}) GROUP BY category", retention=True),
    # The auctions with the most bids in the last ten seconds.
    "q5": Query(
        "STREAM",
        """SELECT auction, window_start, window_end, count(*) AS bids
        FROM hop(bid, ts, INTERVAL 2 SECOND, INTERVAL 10 SECOND) GROUP BY auction, window_start, window_end
        QUALIFY bids = max(bids) OVER (PARTITION BY window_start, window_end)""",
        final=True,
    ),
    # The average winning price of each seller's last ten auctions.
    "q6": Query(
        "TABLE",
        f"""SELECT seller, avg(price) AS price FROM (
          SELECT id, seller, price FROM ({WINNING})
          QUALIFY row_number() OVER (PARTITION BY seller ORDER BY expires DESC, id) <= 10)
        GROUP BY seller""",
        retention=True,
    ),
    # The highest bids of each ten seconds.
    "q7": Query(
        "STREAM",
        """SELECT auction, bidder, price, ts, window_end FROM tumble(bid, ts, INTERVAL 10 SECOND)
        QUALIFY price = max(price) OVER (PARTITION BY window_start, window_end)""",
        final=True,
    ),
    # Who has joined and opened an auction in the same ten seconds?
    "q8": Query(
        "STREAM",
        """SELECT p.id, p.name, p.window_start, p.window_end
        FROM (SELECT id, name, window_start, window_end FROM tumble(person, ts, INTERVAL 10 SECOND) GROUP BY ALL) p
        JOIN (SELECT seller, window_start, window_end FROM tumble(auction, ts, INTERVAL 10 SECOND) GROUP BY ALL) a
          ON p.id = a.seller AND p.window_start = a.window_start AND p.window_end = a.window_end""",
        final=True,
    ),
    # The winning bid of each auction.
    "q9": Query(
        "TABLE",
        """SELECT a.id, a.item, a.reserve, a.seller, a.category, a.expires, b.bidder, b.price, b.ts AS bid_ts
        FROM auction a JOIN bid b ON b.auction = a.id AND b.ts BETWEEN a.ts AND a.expires
        QUALIFY row_number() OVER (PARTITION BY a.id ORDER BY b.price DESC, b.ts, b.bidder) = 1""",
        retention=True,
    ),
    # The number of bids in each session of a bidder.
    "q11": Query(
        "STREAM",
        """SELECT bidder, count(*) AS bids, window_start, window_end FROM session(bid, ts, bidder, INTERVAL 10 SECOND)
        GROUP BY bidder, window_start, window_end""",
        final=True,
    ),
    # Each bid with a row of a table.
    "q13": Query(
        "STREAM",
        "SELECT b.auction, b.bidder, b.price, b.ts, s.label FROM bid b JOIN shelf s ON b.auction % 10000 = s.id",
    ),
    # Calculations and a filter on their result.
    "q14": Query(
        "STREAM",
        """SELECT auction, bidder, 0.908 * price AS price, ts,
          CASE WHEN hour(ts) BETWEEN 8 AND 18 THEN 'day' WHEN hour(ts) <= 6 OR hour(ts) >= 20 THEN 'night'
            ELSE 'twilight' END AS time_of_day,
          length(url) - length(replace(url, '1', '')) AS ones
        FROM bid WHERE 0.908 * price > 1000000 AND 0.908 * price < 50000000""",
    ),
    # Bids, bidders and auctions of each day, by the rank of the price.
    "q15": Query("TABLE", f"SELECT {DAY}, {REPORT} FROM bid GROUP BY ALL"),
    # The same for each channel.
    "q16": Query(
        "TABLE", f"SELECT channel, {DAY}, max(strftime(ts, '%H:%M')) AS last_minute, {REPORT} FROM bid GROUP BY ALL"
    ),
    # The bids and prices of each auction and day.
    "q17": Query(
        "TABLE",
        f"""SELECT auction, {DAY}, {by_rank(bids="count(*)")},
          min(price) AS lowest, max(price) AS highest, avg(price) AS average, sum(price) AS total
        FROM bid GROUP BY auction, CAST(ts AS DATE)""",
    ),
    # The last bid of each bidder in each auction.
    "q18": Query(
        "TABLE",
        """SELECT auction, bidder, price, channel, url, ts FROM bid
        QUALIFY row_number() OVER (PARTITION BY bidder, auction ORDER BY ts DESC, price DESC, url) = 1""",
    ),
    # The ten highest bids of each auction.
    "q19": Query(
        "TABLE",
        """SELECT auction, bidder, price, ts,
          row_number() OVER (PARTITION BY auction ORDER BY price DESC, ts, bidder) AS place
        FROM bid QUALIFY place <= 10""",
    ),
    # The bids of one category, each with its auction.
    "q20": Query(
        "STREAM",
        """SELECT b.auction, b.bidder, b.price, b.ts, a.item, a.reserve, a.seller, a.expires
        FROM bid b JOIN auction a ON b.auction = a.id WHERE a.category = 10""",
        retention=True,
    ),
    # The id of each bid's channel, from its name or from the URL.
    "q21": Query(
        "STREAM",
        """SELECT auction, bidder, price, channel,
          CASE lower(channel) WHEN 'web' THEN '0' WHEN 'app' THEN '1' WHEN 'mail' THEN '2' WHEN 'phone' THEN '3'
            ELSE regexp_extract(url, '[?&]ch=([^&]*)', 1) END AS channel_id
        FROM bid WHERE regexp_matches(url, '[?&]ch=') OR lower(channel) IN ('web', 'app', 'mail', 'phone')""",
    ),
    # The first three directories of each bid's URL.
    "q22": Query(
        "STREAM",
        """SELECT auction, bidder, price, channel, split_part(url, '/', 2) AS first_directory,
          split_part(url, '/', 3) AS second_directory, split_part(split_part(url, '/', 4), '?', 1) AS third_directory
        FROM bid""",
    ),
}


def json_of(name):
    return "to_json(struct_pack(" + ", ".join(COLUMNS[name]) + "))::VARCHAR"


def declare(kafka, names=tuple(COLUMNS), settings=None):
    """Creates the topics, and their streams and table."""
    for name in names:
        columns = ", ".join(f"{column} {type}" for column, type in COLUMNS[name].items())
        if name in STREAMS:
            kafka.create_topic(name, PARTITIONS, settings=settings)
            kafka.sql(f"CREATE STREAM {name} ({columns}) WITH (timestamp = 'ts')")
        else:
            kafka.create_topic(name, 1, settings={"cleanup.policy": "compact"})
            kafka.sql(f"CREATE TABLE {name} (id BIGINT PRIMARY KEY, label VARCHAR) WITH (key_format = 'json')")


class Events:
    """So many events at a `rate` a second, as views of the DuckDB connection `db`. `n` is an event's number.

    Each partition ends with one more record, an hour later. It closes the windows, and its ids match no others.
    """

    def __init__(self, count, rate=10_000):
        self.count, self.rate, self.db = count, rate, connect()
        self.db.execute(GENERATOR)
        for name in STREAMS:
            self.db.execute(f"CREATE VIEW {name} AS {self.between(name, 0, count)} UNION ALL {self.closing(name)}")

    def between(self, name, low, high):
        return f"FROM {name}s({low}, {high}, {self.rate})"

    def closing(self, name):
        values = {"BIGINT": f"-{STREAMS.index(name) + 1}", "VARCHAR": "'closed'", "TIMESTAMP": self.closing_time}
        columns = ", ".join(f"{values[type]} AS {column}" for column, type in COLUMNS[name].items())
        return f"SELECT range AS n, {columns} FROM range({self.count}, {self.count + PARTITIONS})"

    @property
    def closing_time(self):
        return f"time_of({self.count}, {self.rate}) + INTERVAL 1 HOUR"

    def send(self, kafka, name, rows=None):
        """Sends the rows of a SELECT, or all events of this name. Returns their number."""
        place = f"(n % {PARTITIONS})::INT AS partition" if name in STREAMS else "id::VARCHAR AS key"
        records = self.db.sql(f"SELECT {json_of(name)} AS value, {place} FROM ({rows or f'FROM {name}'})")
        return kafka.topic(name).send_arrow(records)

    def count_rows(self, rows):
        return self.db.sql("SELECT count(*) FROM rows").fetchall()[0][0]

    def compare(self, query, rows):
        """Asserts that the Arrow table `rows` is DuckDB's batch answer, and that it has rows. Returns their number."""
        closed = f"WHERE window_end < {self.closing_time}" if query.final else ""
        self.db.execute(f"CREATE OR REPLACE TABLE expected AS FROM ({query.select}) {closed}")
        self.db.execute("CREATE OR REPLACE TABLE actual AS FROM expected LIMIT 0")
        self.db.execute("INSERT INTO actual BY NAME FROM rows")
        missing = self.db.sql("FROM expected EXCEPT ALL FROM actual LIMIT 3").fetchall()
        extra = self.db.sql("FROM actual EXCEPT ALL FROM expected LIMIT 3").fetchall()
        (count,) = self.db.sql("SELECT count(*) FROM expected").fetchall()[0]
        assert not missing and not extra, f"of {count} rows, the result lacks {missing}, and has {extra} in excess"
        assert count > 0, "the answer is empty"
        return count
