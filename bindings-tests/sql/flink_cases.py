"""The queries that flink_test.py translates, and that flink_jobs.py runs on Ottla and on Flink."""

DECLARATIONS = [
    """CREATE STREAM orders (id BIGINT, customer VARCHAR, shop INTEGER, amount DECIMAL(10,2), ts TIMESTAMP)
       WITH (timestamp = 'ts', timestamp_unit = 'ms', partitions = 2)""",
    """CREATE STREAM payments (id BIGINT KEY, at BIGINT)
       WITH (key_format = 'kafka', timestamp = 'at', timestamp_unit = 'ms', partitions = 2)""",
    """CREATE TABLE customers (id VARCHAR PRIMARY KEY, country VARCHAR, age INTEGER, rate DOUBLE, seen TIMESTAMP,
       "limit" DECIMAL(21,2)) WITH (partitions = 2)""",
    "CREATE TABLE countries (code VARCHAR PRIMARY KEY, title VARCHAR) WITH (partitions = 1, key_format = 'json')",
    """CREATE TABLE stock (shop INTEGER, item VARCHAR, count INTEGER, PRIMARY KEY (shop, item))
       WITH (partitions = 1)""",
    """CREATE STREAM samples (n INTEGER, i INTEGER, b BIGINT, m DECIMAL(10,2), d DOUBLE, f FLOAT, s VARCHAR, ok BOOLEAN,
       t TIMESTAMP, z TIMESTAMPTZ, day DATE, tags VARCHAR[], place STRUCT(city VARCHAR, zip INTEGER), data BLOB)
       WITH (timestamp_unit = 'ms', partitions = 1)""",
]

EXPRESSIONS = """
    i + 1; i - b; i * 3; m + i; m - 0.005; m * m; m * b; d + i; d - 0.1; d * m; f * 2; -i; -m; 1 + 2 * 3
    i / 2; m / 3; d / 0; i // 2; b // -4; i % 3; b % -4; abs(i); abs(m); abs(d)
    floor(m); floor(d); ceil(m); ceil(d); round(m); round(m, 1); round(i); round(d); round(d, 2)
    sqrt(abs(d)); exp(i / 100); ln(abs(d) + 1); log10(abs(d) + 1); pow(i, 2)
    greatest(i, b); least(m, d); greatest(s, 'b'); if(ok, i, m); coalesce(i, b, 0); ifnull(s, 'none'); nullif(i, 7)
    CASE WHEN i > 0 THEN 'plus' WHEN i < 0 THEN '-' END; CASE i WHEN 7 THEN m ELSE 0 END
    i = 7; i <> b; m < d; s <= 'b'; t > '2024-03-01'; day >= t; i IS DISTINCT FROM b; s IS NOT DISTINCT FROM NULL
    i BETWEEN -7 AND 3; i IN (7, NULL); s NOT IN ('a', 'tea'); i IS NULL; s IS NOT NULL; NOT ok; ok AND i > 0 OR b > 0
    s || '-' || i; concat(s, NULL, m, ok); length(s); lower(s); upper(s); trim(s); md5(s); 'it''s ü'
    substring(s, 2); substr(s, 2, 2); left(s, 2); replace(s, 'a', '$1'); split_part(s, ',', 2)
    contains(s, 'ü'); starts_with(s, 'te'); s LIKE '_a%'; s NOT LIKE '%\\%'; s LIKE '%.%'
    t + INTERVAL 90 MINUTE; t - INTERVAL '1 day 1 millisecond'; day + INTERVAL 1 HOUR; epoch_ms(b)
    year(t); quarter(t); month(day); day(t); hour(z); minute(t); second(t); extract(hour FROM t)
    date_trunc('hour', t); date_trunc('month', t); date_trunc('second', t); date_trunc('minute', t)
    date_trunc('day', t); date_trunc('quarter', t); date_trunc('year', t); strftime(t, '%Y-%m-%d %H:%M:%S.%g')
    m::INTEGER; d::BIGINT; m::DECIMAL(9,1); i::DOUBLE; m::DOUBLE; f::DOUBLE; i::DECIMAL(12,2); ok::INTEGER
    i::VARCHAR; m::VARCHAR; t::VARCHAR; day::VARCHAR; ok::VARCHAR; t::DATE; day::TIMESTAMP
    t; z; day; tags; place; place.city; rowkey; rowtime; rowpartition; rowoffset
"""
AGGREGATES = """
    count(*); count(s); count(DISTINCT i); count(*) FILTER (i > 0); sum(i); sum(b); sum(m); sum(f); sum(DISTINCT i)
    sum(i) // 2; avg(i); avg(m); min(s); max(s); min(t); max(m); max(d) FILTER (ok); bool_and(ok); bool_or(ok)
"""


def listed(expressions):
    parts = [part.strip() for line in expressions.strip().splitlines() for part in line.split(";")]
    return ", ".join(f'{part} AS "{at} {part}"' for at, part in enumerate(parts))


# A record with the id 0 ends each partition of a stream, so that the watermark passes all the others.
QUERIES = {
    "big": "STREAM AS SELECT * EXCLUDE (shop), amount * 2 AS twice FROM orders WHERE twice > 100",
    "rekeyed": "STREAM AS SELECT id, customer, ts FROM orders PARTITION BY id",
    "merged": "STREAM AS SELECT shop, ts FROM orders UNION ALL SELECT id, rowtime FROM payments",
    "spent": "TABLE AS SELECT customer, sum(amount) AS amount, count(*) n FROM orders GROUP BY ALL HAVING amount > 900",
    "pairs": "TABLE AS SELECT customer, shop % 3 AS part, avg(shop) AS mean FROM orders GROUP BY 1, part",
    "total": "TABLE AS SELECT count(DISTINCT customer) AS n, max(amount) AS highest FROM orders",
    "seen": "TABLE AS SELECT DISTINCT shop FROM orders",
    "minutes": """STREAM AS SELECT window_start, shop, sum(amount) AS total
        FROM tumble(orders, ts, INTERVAL 1 MINUTE) GROUP BY ALL EMIT FINAL""",
    "hops": """TABLE AS SELECT customer, count(*) AS n FROM orders
        WINDOW HOPPING (SIZE 2 MINUTES, ADVANCE BY 30 SECONDS) WHERE id > 0 GROUP BY customer""",
    "visits": """STREAM AS SELECT customer, window_start, window_end, count(*) AS n
        FROM session(orders, ts, customer, INTERVAL 10 SECOND) GROUP BY ALL EMIT FINAL""",
    "sprees": """STREAM AS SELECT customer, shop, count(*) AS n FROM orders WINDOW SESSION (1 MINUTE)
        WHERE amount > 50 GROUP BY customer, shop HAVING n > 1 AND shop > 0 EMIT FINAL""",
    "prompt": """STREAM AS SELECT o.id, o.window_start FROM tumble(orders, ts, INTERVAL 10 SECOND) o
        JOIN tumble(payments, rowtime, INTERVAL 10 SECOND) p USING (id, window_start, window_end)
        WHERE id > 0 EMIT FINAL""",
    "leaders": """STREAM AS WITH counted AS (SELECT window_end, id % 7 AS part, sum(id) AS n
            FROM tumble(orders, ts, INTERVAL 1 MINUTE) GROUP BY ALL)
        SELECT * FROM counted
        QUALIFY row_number() OVER (PARTITION BY window_end ORDER BY n DESC, part) <= 2 EMIT FINAL""",
    "placed": """STREAM AS SELECT o.id AS number, c.* FROM orders o
        ASOF LEFT JOIN customers c ON o.customer = c.id AND o.ts >= c.rowtime""",
    "known": """STREAM AS SELECT o.id, age FROM orders o
        ASOF JOIN customers c ON c.rowtime <= ts AND c.id = customer WHERE age % 2 = 0""",
    "paid": """STREAM AS SELECT o.id, p.rowtime AS paid FROM orders o
        JOIN payments p ON p.id = o.id AND p.rowtime > o.ts AND p.rowtime <= o.ts + INTERVAL 20 SECOND
        WHERE o.id > 0""",
    "unpaid": """STREAM AS SELECT o.* FROM orders o
        ANTI JOIN payments p ON p.id = o.id AND p.rowtime BETWEEN o.ts AND o.ts + INTERVAL 20 SECOND""",
    "matched": """STREAM AS SELECT o.id AS sold, p.id AS paid FROM orders o
        FULL JOIN payments p ON p.id = o.id AND p.rowtime BETWEEN o.ts AND o.ts + INTERVAL 20 SECOND
        WHERE coalesce(o.id, p.id) > 0""",
    "received": """STREAM AS SELECT o.shop, p.id FROM orders o
        RIGHT JOIN payments p ON p.id = o.id AND p.rowtime BETWEEN o.ts AND o.ts + INTERVAL 20 SECOND WHERE p.id > 0""",
    "settled": "STREAM WITH (retention = '1d') AS SELECT * FROM orders JOIN payments USING (id)",
    "homeless": "TABLE AS SELECT id, age FROM customers ANTI JOIN countries ON country = code",
    "even": "TABLE AS SELECT id, age FROM customers WHERE age % 2 = 0",
    "richest": """TABLE AS SELECT * FROM (SELECT shop, sum(amount - 50) AS total FROM orders GROUP BY shop)
        ORDER BY total DESC LIMIT 3""",
    "homes": "TABLE AS SELECT c.id, n.title FROM customers c LEFT JOIN countries n ON c.country = n.code",
    "shelves": "TABLE AS SELECT item, sum(count) AS n, min(shop) AS first FROM stock GROUP BY item",
    "top3": """TABLE AS SELECT *, row_number() OVER (PARTITION BY customer ORDER BY shop DESC) AS place
        FROM orders QUALIFY place <= 3""",
    "newest": "TABLE AS SELECT * FROM orders QUALIFY row_number() OVER (PARTITION BY shop ORDER BY ts DESC) = 1",
    "cheapest": "TABLE AS SELECT id, amount FROM orders ORDER BY amount, 1 LIMIT 5",
    "functions": f"STREAM AS SELECT n, {listed(EXPRESSIONS)} FROM samples",
    "aggregates": f"TABLE AS SELECT n % 3 AS part, {listed(AGGREGATES)} FROM samples GROUP BY ALL",
}


def statement(name):
    kind, rest = QUERIES[name].split(" ", 1)
    return f"CREATE {kind} {name} {rest}"
