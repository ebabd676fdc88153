"""ksqlDB's functions that DuckDB lacks, as macros. None has the name of a function of DuckDB."""

from __future__ import annotations

import duckdb

_MASK = (
    r"regexp_replace(regexp_replace(regexp_replace(regexp_replace({}, '[^\p{{Ll}}\p{{Lu}}\pN]', '-', 'g'),"
    r" '\p{{Ll}}', 'x', 'g'), '\p{{Lu}}', 'X', 'g'), '\pN', 'n', 'g')"
)
_URL = (  # the groups are the protocol, host, port, path, query and fragment
    r"nullif(regexp_extract(url, '^(?:([^:/?#]+):)?(?://(?:[^/?#@]*@)?(\[[^]]*\]|[^:/?#]*)(?::([0-9]*))?)?"
    r"([^?#]*)(?:\?([^#]*))?(?:#(.*))?', {}), '')"
)
_NO_ENCODING = "ELSE error('the encoding must be hex, base64, utf8 or ascii') END"

MACROS = {
    # Aggregates. Each has one form, as the planner inlines them.
    "latest_by_offset": "(x) AS last(x) FILTER (x IS NOT NULL)",
    "earliest_by_offset": "(x) AS first(x) FILTER (x IS NOT NULL)",
    "collect_list": "(x) AS list(x)",
    "collect_set": "(x) AS list_sort(list(DISTINCT x))",
    "count_distinct": "(x) AS count(DISTINCT x)",
    "topk": "(x, k) AS coalesce(max(x, k), [])",
    "topkdistinct": "(x, k) AS list_reverse_sort(list_distinct(list(DISTINCT x)))[:k]",
    "stddev_sample": "(x) AS stddev_samp(x)",
    "correlation": "(x, y) AS corr(x, y)",
    # Times. ksqlDB's ROWTIME and WINDOWSTART are numbers and ours are times, so from_unixtime takes both.
    "from_unixtime": "(x BIGINT) AS epoch_ms(x), (x TIMESTAMP) AS x",
    "unix_timestamp": "(x) AS epoch_ms(x::TIMESTAMP)",
    "unix_date": "(x) AS (x::DATE - DATE '1970-01-01')::INTEGER",
    "from_days": "(x) AS DATE '1970-01-01' + x::INTEGER",
    "convert_tz": "(x, source, target) AS timezone(target, timezone(source, x::TIMESTAMP))",
    # Texts
    "initcap": "(x) AS array_to_string([upper(_w[1]) || lower(_w[2:])"
    " FOR _w IN regexp_extract_all(x, '\\S+|\\s+')], '')",
    "mask": "(x) AS " + _MASK.format("x"),
    "mask_left": "(x, n) AS " + _MASK.format("left(x, n)") + " || substr(x, n + 1)",
    "mask_right": "(x, n) AS left(x, greatest(length(x) - n, 0)) || " + _MASK.format("right(x, n)"),
    "mask_keep_left": "(x, n) AS left(x, n) || " + _MASK.format("substr(x, n + 1)"),
    "mask_keep_right": "(x, n) AS " + _MASK.format("left(x, greatest(length(x) - n, 0))") + " || right(x, n)",
    "url_encode_param": "(x) AS replace(url_encode(x), '%20', '+')",
    "url_decode_param": "(x) AS url_decode(replace(x, '+', ' '))",
    **{
        f"url_extract_{part}": f"(url) AS {_URL.format(group)}{'::INTEGER' if part == 'port' else ''}"
        for group, part in enumerate(("protocol", "host", "port", "path", "query", "fragment"), 1)
    },
    "url_extract_parameter": f"(url, name) AS [url_decode(replace(_p[length(name) + 2:], '+', ' '))"
    f" FOR _p IN split({_URL.format(5)}, '&') IF split_part(_p, '=', 1) = name][1]",
    "to_bytes": "(x, encoding) AS CASE lower(encoding) WHEN 'hex' THEN unhex(x) WHEN 'base64' THEN from_base64(x)"
    f" WHEN 'utf8' THEN encode(x) WHEN 'ascii' THEN encode(x) {_NO_ENCODING}",
    "from_bytes": "(x, encoding) AS CASE lower(encoding) WHEN 'hex' THEN hex(x) WHEN 'base64' THEN to_base64(x)"
    f" WHEN 'utf8' THEN decode(x) WHEN 'ascii' THEN decode(x) {_NO_ENCODING}",
    # JSON
    "json_array_contains": "(x, element) AS coalesce("
    "CASE WHEN json_valid(x) THEN list_contains(json_extract(x, '$[*]'), to_json(element)) END, false)",
    "extractjsonfield": "(x, path) AS CASE WHEN json_valid(x) THEN json_extract_string(x, path) END",
    "is_json_string": "(x) AS coalesce(json_valid(x), false)",
    "to_json_string": "(x) AS coalesce(to_json(x)::VARCHAR, 'null')",
    # Arrays and maps
    "array_max": "(x) AS list_max(x)",
    "array_min": "(x) AS list_min(x)",
    "array_join": "(x) AS array_to_string(x, ','), (x, separator) AS array_to_string(x, separator)",
    "array_remove": "(x, element) AS list_filter(x, lambda _e: _e IS DISTINCT FROM element)",
    "array_except": "(x, y) AS list_filter(x, lambda _e, _i: list_position(y || x, _e) = len(y) + _i)",
    "array_union": "(x, y) AS list_filter(x || y, lambda _e, _i: list_position(x || y, _e) = _i)",
    "slice": "(x, start, stop) AS list_slice(x, start, stop)",
    "as_map": "(keys, items) AS map(keys, items)",
    "map_union": "(x, y) AS map_concat(x, y)",
    # Others
    "as_value": "(x) AS x",
    "geo_distance": "(lat1, lon1, lat2, lon2) AS 2 * 6371 * asin(sqrt(sin(radians(lat2 - lat1) / 2) ^ 2"
    " + cos(radians(lat1)) * cos(radians(lat2)) * sin(radians(lon2 - lon1) / 2) ^ 2))",
}
"""For each name, what follows it in CREATE MACRO."""


def define(db: duckdb.DuckDBPyConnection, sql: str | None = None) -> None:
    """Defines the macros that `sql` mentions, or all. To define all takes as long as to open a database."""
    for name, rest in MACROS.items():
        if sql is None or name in sql.lower():
            db.execute(f"CREATE OR REPLACE MACRO {name}{rest}")
