"""ksqlDB's functions that DuckDB lacks, as macros. None has the name of a function of DuckDB."""

from __future__ import annotations

import re

import duckdb

_MASKS = "big := 'X', small := 'x', digit := 'n', other := '-'"  # NULL leaves that kind of character as it is
_MASK = "mask({}, big, small, digit, other)"
_JSON_TYPE = "CASE WHEN json_valid({0}) THEN json_type({0}) END".format
_URL = (  # the groups are the protocol, host, port, path, query and fragment
    r"nullif(regexp_extract(url, '^(?:([^:/?#]+):)?(?://(?:[^/?#@]*@)?(\[[^]]*\]|[^:/?#]*)(?::([0-9]*))?)?"
    r"([^?#]*)(?:\?([^#]*))?(?:#(.*))?', {}), '')"
)
_OFFSET = "try(TIMESTAMP '2000-01-01' - strptime('2000' || {}, '%Y%z')::TIMESTAMP)".format  # of a zone such as +0200
_REGIONS = dict(  # the abbreviation of standard time comes first
    region.split("=")
    for region in "America/Los_Angeles=PST,PDT,PT America/Denver=MST,MDT,MT America/Chicago=CST,CDT,CT "
    "America/New_York=EST,EDT,ET America/Anchorage=AKST,AKDT Pacific/Honolulu=HST America/Halifax=AST,ADT "
    "America/St_Johns=NST,NDT Europe/Lisbon=WET,WEST Europe/Paris=CET,CEST Europe/Bucharest=EET,EEST Europe/Moscow=MSK "
    "Africa/Johannesburg=SAST Asia/Kolkata=IST Asia/Singapore=SGT Asia/Hong_Kong=HKT Asia/Seoul=KST Asia/Tokyo=JST "
    "Australia/Perth=AWST Australia/Adelaide=ACST,ACDT Australia/Sydney=AEST,AEDT Pacific/Auckland=NZST,NZDT "
    "UTC=UTC,UT,GMT,Z".split()
)
ZONES = {name: region for region, names in _REGIONS.items() for name in names.split(",")}
"""As in Java, an abbreviation stands for a region and not for an offset. So PST in July is daylight saving time."""

AGGREGATES = {  # each has one form, as the planner inlines them
    "latest_by_offset": "(x) AS last(x) FILTER (x IS NOT NULL)",
    "earliest_by_offset": "(x) AS first(x) FILTER (x IS NOT NULL)",
    "collect_list": "(x) AS list(x)",
    "collect_set": "(x) AS list_sort(list(DISTINCT x))",
    "count_distinct": "(x) AS count(DISTINCT x)",
    "topk": "(x, k) AS coalesce(max(x, k), [])",
    "topkdistinct": "(x, k) AS list_reverse_sort(list_distinct(list(DISTINCT x)))[:k]",
    "stddev_sample": "(x) AS stddev_samp(x)",
    "correlation": "(x, y) AS corr(x, y)",
}

MACROS = {
    **AGGREGATES,
    # Times. ksqlDB's ROWTIME and WINDOWSTART are numbers and ours are times, so from_unixtime takes both.
    "from_unixtime": "(x) AS CASE WHEN typeof(x) LIKE 'TIMESTAMP%' THEN x::TIMESTAMP ELSE epoch_ms(x::BIGINT) END",
    "unix_timestamp": "(x) AS epoch_ms(x::TIMESTAMP)",
    "unix_date": "(x) AS (x::DATE - DATE '1970-01-01')::INTEGER",
    "from_days": "(x) AS DATE '1970-01-01' + x::INTEGER",
    "convert_tz": "(x, source, target) AS timezone(regexp_replace(target, '^[-+].*', 'UTC'), "
    f"timezone(regexp_replace(source, '^[-+].*', 'UTC'), x::TIMESTAMP)) + if(target[1] IN ('+', '-'), "
    f"{_OFFSET('target')}, "
    f"INTERVAL 0 DAY) - if(source[1] IN ('+', '-'), {_OFFSET('source')}, INTERVAL 0 DAY)",
    "java_convert_tz": "(x, source, target) AS x + to_microseconds(epoch_us(convert_tz(x, 'UTC', target))"
    " - epoch_us(convert_tz(x, 'UTC', source)))",
    # An hour comes twice when the clocks go back. convert_tz takes the second one, and Java the first.
    "utc_time": "(x, zone) AS [[if(convert_tz(_first, 'UTC', zone) = _local, _first, convert_tz(_local, zone, 'UTC'))"
    " FOR _first IN [convert_tz(_local - INTERVAL 1 DAY, zone, 'UTC') + INTERVAL 1 DAY]][1] FOR _local IN [x]][1]",
    # The second group of `pattern` finds the zone in `text`. Only the name of standard time means the second hour.
    "zoned_time": "(x, text, pattern) AS [[if("
    f"upper(_name) IN {tuple(names.split(',')[0] for names in _REGIONS.values())}, "
    "convert_tz(x, _zone, 'UTC'), utc_time(x, _zone))"
    f" FOR _zone IN [coalesce((MAP {ZONES})[upper(_name)], nullif(_name, ''), 'UTC')]][1]"
    " FOR _name IN [regexp_extract(text, pattern, 2)]][1]",
    # Texts
    "initcap": "(x) AS array_to_string([upper(_w[1]) || lower(_w[2:])"
    " FOR _w IN regexp_extract_all(x, '\\S+|\\s+')], '')",
    "mask": f"(x, {_MASKS}) AS array_to_string([coalesce(CASE WHEN regexp_matches(_c, '\\p{{Lu}}') THEN big"
    r" WHEN regexp_matches(_c, '\p{Ll}') THEN small WHEN regexp_matches(_c, '\p{Nd}') THEN digit ELSE other END, _c)"
    " FOR _c IN regexp_extract_all(x, '(?s).')], '')",
    "mask_left": f"(x, n, {_MASKS}) AS {_MASK.format('left(x, n)')} || substr(x, n + 1)",
    "mask_right": f"(x, n, {_MASKS}) AS left(x, greatest(length(x) - n, 0)) || {_MASK.format('right(x, n)')}",
    "mask_keep_left": f"(x, n, {_MASKS}) AS left(x, n) || {_MASK.format('substr(x, n + 1)')}",
    "mask_keep_right": f"(x, n, {_MASKS}) AS {_MASK.format('left(x, greatest(length(x) - n, 0))')} || right(x, n)",
    "instr_from": "(x, part, start, n) AS coalesce(list_sort([_p FOR _p IN range(1, len(x) + 1) IF "
    "starts_with(x[_p:], part)"
    " AND if(start < 0, _p + len(part) <= len(x) + start + 2, _p >= start)])[if(start < 0, -n, n)], 0)::INTEGER",
    "split_to_map": "(x, entries, pairs) AS CASE WHEN entries <> '' AND pairs <> '' THEN as_map("
    + ", ".join(f"[split(_e, pairs)[{at}] FOR _e IN split(x, entries) IF contains(_e, pairs)]" for at in (1, 2))
    + ") END",
    "java_double": "(x) AS CASE WHEN isnan(x) THEN 'NaN' WHEN isinf(x) THEN if(x > 0, 'Infinity', '-Infinity')"
    " WHEN x = 0 OR abs(x) BETWEEN 1e-3 AND 9999999.999999999 THEN x::VARCHAR ELSE if(x < 0, '-', '') || "
    "regexp_replace("
    r"regexp_replace(x::VARCHAR, 'e.*|\D', '', 'g'), '^0*(\d)(\d*?[1-9]|)0*$', '\1.\2').regexp_replace('[.]$', '.0')"
    " || 'E' || split_part(printf('%.16e', x), 'e', 2)::INTEGER END",
    "url_encode_param": "(x) AS replace(url_encode(x), '%20', '+')",
    "url_decode_param": "(x) AS url_decode(replace(x, '+', ' '))",
    **{
        f"url_extract_{part}": f"(url) AS {_URL.format(group)}{'::INTEGER' if part == 'port' else ''}"
        for group, part in ((1, "protocol"), (2, "host"), (3, "port"))
    },
    "url_extract_path": f"(url) AS url_decode(coalesce({_URL.format(4)}, left(url, 0)))",
    "url_extract_query": f"(url) AS url_decode({_URL.format(5)})",
    "url_extract_fragment": f"(url) AS url_decode({_URL.format(6)})",
    "url_extract_parameter": f"(url, name) AS [url_decode(replace(_p[length(name) + 2:], '+', ' '))"
    f" FOR _p IN split({_URL.format(5)}, '&') IF split_part(_p, '=', 1) = name][1]",
    "to_bytes": "(x, encoding) AS CASE lower(encoding) WHEN 'hex' THEN unhex(regexp_replace(x, '^0[xX]', ''))"
    " WHEN 'base64' THEN from_base64(x) WHEN 'utf8' THEN encode(x)"
    r" WHEN 'ascii' THEN encode(regexp_replace(x, '[^\x00-\x7f]', '?', 'g')) END",
    "from_bytes": "(x, encoding) AS CASE lower(encoding) WHEN 'hex' THEN hex(x) WHEN 'base64' THEN to_base64(x)"
    " WHEN 'utf8' THEN decode(x) WHEN 'ascii' THEN decode(x) END",
    **{
        f"{name}_from_bytes": "(x, byte_order := 'BIG_ENDIAN') AS CASE WHEN octet_length(x) = "
        f"{size} THEN (CASE upper(byte_order) WHEN 'BIG_ENDIAN' THEN x WHEN 'LITTLE_ENDIAN' THEN "
        f"{' || '.join(f'x[{at}:{at}]' for at in range(size, 0, -1))} END)::BIT::{name} END"
        for name, size in (("int", 4), ("bigint", 8), ("double", 8))
    },
    # JSON
    "json_items": f"(x) AS CASE WHEN {_JSON_TYPE('x')} = 'ARRAY' THEN json_extract(x, '$[*]')::VARCHAR[] END",
    "json_records": f"(x) AS CASE WHEN {_JSON_TYPE('x')} = 'OBJECT' THEN "
    "as_map(json_keys(x), json_extract_string(x, '$.*')) END",
    "json_joined": f"(x) AS CASE WHEN list_contains([{_JSON_TYPE('_j')} ISNULL FOR _j IN x], true) THEN NULL"
    " WHEN list_distinct([json_type(_j) FOR _j IN x]) = ['OBJECT'] THEN to_json(as_map("
    "flatten([json_keys(_j) FOR _j IN x]), flatten([json_extract(_j, '$.*') FOR _j IN x]))) ELSE to_json(flatten("
    "[if(json_type(_j) = 'ARRAY', json_extract(_j, '$[*]'), [json(_j)]) FOR _j IN x])) END::VARCHAR",
    "json_array_contains": "(x, element) AS coalesce("
    "CASE WHEN json_valid(x) THEN list_contains(json_extract(x, '$[*]'), to_json(element)) END, false)",
    "extractjsonfield": "(x, path) AS CASE WHEN json_valid(x) THEN json_extract_string(x, path) END",
    "is_json_string": "(x) AS coalesce(json_valid(x), false)",
    "to_json_string": "(x) AS coalesce(to_json(x)::VARCHAR, 'null')",
    # Arrays and maps
    "array_max": "(x) AS list_max(x)",
    "array_min": "(x) AS list_min(x)",
    "array_join": "(x, separator := ',') AS array_to_string([coalesce(_e::VARCHAR, 'null') FOR _e IN x],"
    " coalesce(separator, ''))",
    "array_remove": "(x, element) AS list_filter(x, lambda _e: _e IS DISTINCT FROM element)",
    "array_except": "(x, y) AS if(y ISNULL, NULL, list_filter(x, lambda _e, _i: list_position(y || x, _e) = "
    "len(y) + _i))",
    "array_union": "(x, y) AS list_filter(x || y, lambda _e, _i: list_position(x || y, _e) = _i)",
    "slice": "(x, start, stop) AS list_slice(x, start, stop)",
    "as_map": "(keys, items) AS map_from_entries(list_transform(list_filter(keys[:len(items)], lambda _k, _i: "
    "_k NOTNULL"
    " AND list_position(keys, _k) = _i), lambda _k: (_k, items[len(items[:len(keys)]) + 1 - list_position("
    "list_reverse(keys[:len(items)]), _k)])))",
    "entries": "(x, sorted) AS [{'K': _e.key, 'V': _e.value} FOR _e IN if(sorted, list_sort(map_entries(x)), "
    "map_entries(x))]",
    "subsets": "(x) AS [list_transform(x, lambda _e, _i: if(_n >> len(x) - _i & 1 = 1, _e, NULL)) FOR _n IN "
    "range(1 << len(x))"
    " IF NOT list_contains(list_transform(x, lambda _e, _i: _n >> len(x) - _i & 1 = 1 AND _e ISNULL), true)]",
    "map_union": "(x, y) AS map_concat(x, y)",
    # Others
    "as_value": "(x) AS x",
    "geo_distance": "(lat1, lon1, lat2, lon2, unit := 'km') AS 2 * CASE WHEN unit ILIKE 'k%' THEN 6371"
    " WHEN unit ILIKE 'mi%' THEN 3959 END"
    " * asin(sqrt(sin(radians(lat2 - lat1) / 2) ^ 2"
    " + cos(radians(lat1)) * cos(radians(lat2)) * sin(radians(lon2 - lon1) / 2) ^ 2))",
    **{
        f"wrapped_{type}": f"(x) AS ((x::HUGEINT + {half} & {2 * half - 1}) - {half})::{type}"
        for type, half in (("integer", 2**31), ("bigint", 2**63))
    },
}
"""For each name, what follows it in CREATE MACRO."""


INTERNAL: tuple[str, ...] = ("instr_from", "java_double", "json_joined", "subsets", "wrapped_integer", "wrapped_bigint")
INTERNAL += ("java_convert_tz", "utc_time", "zoned_time")
"""Only rewritten calls use these."""


def define(db: duckdb.DuckDBPyConnection, sql: str | None = None, defined: set[str] | None = None) -> None:
    """Defines the macros that `sql` mentions, or all, except those in `defined`. Defining all takes 0.1 s."""
    defined = set() if defined is None else defined
    words = MACROS.keys() if sql is None else set(re.findall(r"\w+", sql.lower()))
    for name in sorted(MACROS.keys() & words):
        if name not in defined:
            defined.add(name)
            define(db, MACROS[name], defined)
            db.execute(f"CREATE OR REPLACE MACRO {name}{MACROS[name]}")
