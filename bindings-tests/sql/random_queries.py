"""Random queries over the relations of engine.py.

Each stream here has the columns id, k, v and ts, and each table id, k and v, so that any can be the input of any other.
No result depends on ties: an order names all columns, or what is selected is the same for all tied rows.
"""

AGGREGATES = [
    "count(*)",
    "sum(v)",
    "min(v)",
    "max(v) - min(id)",
    "median(v)",
    "avg(v) * 1000",
    "count(DISTINCT v)",
    "count(DISTINCT v) FILTER (id % 2 = 0) * 10 + count(*) FILTER (v > 4)",
    "sum(DISTINCT v) + count(DISTINCT id % 3)",
    "arg_max(v, id * 10 + v)",
    "first(v ORDER BY id DESC, v)",
    "last(id ORDER BY v NULLS FIRST, id)",
    "list(v ORDER BY id, v)[2]",
    "len(string_agg(DISTINCT v::VARCHAR))",
    "cardinality(histogram(v))",
    "list_sum(max(v, 2))",
    "round(geomean(abs(v) + 1) * 7 + 0.123)",
    "bool_or(v > 7)::INT",
]
CONDITIONS = ["v > 2", "k IS NOT NULL", "id % 3 <> 0", "v BETWEEN 1 AND 7", "coalesce(k, 0) + v < 9"]


class Queries:
    def __init__(self, random, is_final):
        self._random = random
        self.is_final = is_final
        self.has_closed = False

    def _pick(self, *choices):
        choice = self._random.choice(choices)
        return choice() if callable(choice) else choice

    def _aggregate(self):
        return f"({self._pick(*AGGREGATES)})::BIGINT"

    def _having(self):
        return self._pick("", "", "HAVING count(*) > 1", "HAVING sum(v) % 2 = 0", "HAVING v > 3")

    def _windowed(self, depth):
        """A WITH clause, and a FROM item with windows."""
        window = self._pick(
            "tumble(w, ts, INTERVAL 10 SECOND)",
            "tumble(w, ts, INTERVAL 3 SECOND)",
            "hop(w, ts, INTERVAL 2 SECOND, INTERVAL 6 SECOND)",
            "hop(w, ts, INTERVAL 4 SECOND, INTERVAL 6 SECOND)",
            "session(w, ts, k, INTERVAL 3 SECOND)",
            "session(w, ts, (k, id % 2), INTERVAL 5 SECOND)",
        )
        return f"WITH w AS ({self.stream(depth - 1)})", window

    def _time_join(self, depth, kinds):
        low, high = self._pick((0, 3), (-2, 2), (-5, 0), (1, 4), (-6, -3), (0, 0))
        bound = self._pick(
            f"y.ts BETWEEN x.ts + INTERVAL ({low}) SECOND AND x.ts + INTERVAL ({high}) SECOND",
            f"x.ts - INTERVAL ({-low}) SECOND <= y.ts AND y.ts - x.ts < INTERVAL ({high + 1}) SECOND",
        )
        on = self._pick("x.k = y.k", "x.k IS NOT DISTINCT FROM y.k AND y.v > 2", "x.v = y.v + 1 AND x.id % 2 = 0")
        return (
            f"({self.stream(depth - 1)}) x {self._pick(*kinds)} JOIN ({self.stream(depth - 1)}) y ON {on} AND {bound}"
        )

    def stream(self, depth):
        name = self._pick("a", "b")
        if depth <= 0:
            return self._pick(
                f"SELECT id, k, v, ts FROM {name}",
                f"SELECT * EXCLUDE (s, l) FROM {name} WHERE {self._pick(*CONDITIONS)}",
                f"SELECT id, k, s::BIGINT AS v, ts FROM {name}",  # raises for some records
                f"SELECT id, k, unnest(l) AS v, ts FROM {name}",
                f"SELECT id, k, x AS v, ts FROM {name}, unnest(l) AS items(x)",
            )

        def inner():
            return self.stream(depth - 1)

        choices = [
            lambda: f"SELECT id, k % 2 AS k, v + 1 AS v, ts FROM ({inner()}) WHERE {self._pick(*CONDITIONS)}",
            lambda: f"({inner()}) UNION ALL ({inner()})",
            lambda: f"SELECT x.id, x.k, x.v + y.v AS v, x.ts FROM {self._time_join(depth, ['', 'LEFT'])}",
            lambda: f"SELECT x.id, x.k, y.v * 2 AS v, y.ts FROM {self._time_join(depth, ['', 'RIGHT'])}",
            lambda: f"SELECT x.* FROM {self._time_join(depth, ['SEMI', 'ANTI'])}",
            lambda: (
                f"SELECT x.id, x.k, epoch_ms(x.ts - y.ts) // 500 AS v, x.ts FROM ({inner()}) x "
                f"ASOF {self._pick('', 'LEFT')} JOIN ({inner()}) y ON x.k = y.k AND x.ts {self._pick('>', '>=')} y.ts"
            ),
            lambda: (
                f"SELECT x.id, x.k, p.v, x.ts FROM ({inner()}) x "
                "ASOF LEFT JOIN prices p ON x.k = p.id AND x.ts >= p.rowtime"
            ),
            lambda: f"SELECT x.id, d.k, x.v, x.ts FROM ({inner()}) x {self._pick('', 'LEFT')} JOIN dim d ON d.id = x.k",
            lambda: f"FROM ({inner()}) x WHERE {self._pick('', 'NOT')} EXISTS (FROM dim WHERE dim.k = x.k AND v > 2)",
        ]
        return self._pick(*choices, *[lambda: self.closed(depth)] * (4 if self.is_final else 0))

    def closed(self, depth):
        """A stream of windows that are given once."""
        self.has_closed = True
        cte, window = self._windowed(depth)
        counts = f"SELECT k, count(*) AS n, window_end FROM {window} GROUP BY ALL"
        return self._pick(
            f"{cte} SELECT epoch_ms(window_start) // 1000 % 100 AS id, k, {self._aggregate()} AS v, window_end AS ts "
            f"FROM {window} GROUP BY k, window_start, window_end {self._having()}",
            f"{cte} SELECT id, k, v, window_end AS ts FROM {window} "
            "QUALIFY row_number() OVER (PARTITION BY window_end ORDER BY v DESC, id, k) <= 2",
            f"{cte} SELECT id, k, v, window_end AS ts FROM {window} QUALIFY v = max(v) OVER (PARTITION BY window_end)",
            f"{cte} SELECT 1 AS id, c.k, c.n AS v, c.window_end AS ts FROM ({counts}) c {self._pick('', 'LEFT')} JOIN "
            f"(SELECT max(n) AS n, window_end FROM ({counts}) GROUP BY ALL) m USING (window_end, n)",
        )

    def table(self, depth):
        name = self._pick("t", "u")
        if depth <= 0:
            return self._pick(f"FROM {name}", f"SELECT id, k, v FROM {name} WHERE {self._pick(*CONDITIONS)}")

        def inner():
            return self.table(depth - 1)

        def rows():
            return self._pick(inner, lambda: self.stream(depth - 1))

        return self._pick(
            lambda: f"SELECT id, k % 2 AS k, v * 2 AS v FROM ({inner()}) WHERE {self._pick(*CONDITIONS)}",
            lambda: self._grouped(rows()),
            lambda: self._grouped(self.stream(depth - 1)),
            lambda: self._grouped(f"SELECT DISTINCT k, v, 1 AS id FROM ({rows()})"),
            lambda: self._grouped(f"({inner()}) UNION {self._pick('', 'ALL')} ({inner()})"),
            lambda: (
                f"SELECT k AS id, id % 5 AS k, v FROM ({rows()}) "
                "QUALIFY row_number() OVER (PARTITION BY k ORDER BY v DESC, id) = 1"
            ),
            lambda: f"SELECT DISTINCT ON (1) k AS id, id AS k, v FROM ({rows()}) ORDER BY v, 2",
            lambda: f"FROM ({inner()}) ORDER BY v DESC, id LIMIT 3",
            lambda: f"SELECT id, k, (sum(v) OVER (PARTITION BY k ORDER BY v))::BIGINT AS v FROM ({inner()})",
            lambda: (
                f"SELECT x.id, y.k, x.v + y.v AS v FROM ({inner()}) x {self._pick('', 'LEFT')} JOIN ({inner()}) y "
                f"ON {self._pick('x.k = y.id', 'x.id = y.id AND x.v > y.v', 'y.id = x.v % 4')}"
            ),
            lambda: f"SELECT y.id, x.k, x.v FROM ({inner()}) x RIGHT JOIN ({inner()}) y ON x.id = y.k",
            lambda: f"SELECT x.* FROM ({inner()}) x {self._pick('SEMI', 'ANTI')} JOIN ({inner()}) y ON x.v < y.k",
            lambda: f"FROM ({inner()}) WHERE k IN (SELECT v FROM ({inner()}))",
            lambda: f"SELECT id, x.k, y.v FROM ({inner()}) x FULL JOIN u y USING (id)",
            lambda: self._grouped(f"SELECT x.id, y.k, x.v FROM ({inner()}) x FULL JOIN ({inner()}) y ON x.k = y.v"),
            lambda: self._grouped(self._windows(depth)),
        )

    def _grouped(self, rows):
        items = f"k AS id, {self._aggregate()} % 4 AS k, {self._aggregate()} AS v"
        return f"SELECT {items} FROM ({rows}) GROUP BY 1 {self._having()}"

    def _windows(self, depth):
        """Windows that show while they are open, unless the query is final."""
        self.has_closed = True
        cte, window = self._windowed(depth)
        counts = f"SELECT k, count(*) AS n, window_end FROM {window} GROUP BY ALL"
        return self._pick(
            f"{cte} SELECT 1 AS id, k, {self._aggregate()} AS v, window_start, window_end FROM {window} "
            f"GROUP BY k, window_start, window_end {self._having()}",
            f"{cte} SELECT id, k, v, window_end, row_number() OVER (PARTITION BY window_end ORDER BY v, id, k) AS n "
            f"FROM {window} QUALIFY n < 3",
            f"{cte} SELECT 1 AS id, c.k, m.n AS v, c.window_end FROM ({counts}) c LEFT JOIN "
            f"(SELECT max(n) AS n, window_end FROM ({counts}) GROUP BY ALL) m "
            "ON c.window_end = m.window_end AND c.n < m.n",
        )

    def query(self):
        depth = self._pick(1, 1, 2, 2, 3)
        return self._pick(
            lambda: self.stream(depth),
            lambda: self.closed(depth) if self.is_final else self._windows(depth),
            lambda: self.table(depth),
            lambda: self.table(depth),
            lambda: self._pick(
                lambda: f"SELECT {self._aggregate()} AS x FROM ({self._random.choice([self.table, self.stream])(1)})",
                lambda: f"SELECT x.id, y.id AS other FROM {self._time_join(depth, ['FULL'])}",
                lambda: (
                    f"FROM (SELECT k, v, row_number() OVER (PARTITION BY k ORDER BY v DESC) AS place "
                    f"FROM ({self.stream(depth - 1)})) WHERE place <= 3"
                ),
                "SELECT id, lag(v) OVER (PARTITION BY k ORDER BY ts, id) AS before FROM a",
            ),
        )
