INSERT INTO `hops_flink`
SELECT `_`.`customer`, `_`.`n`, `_`.`window_start`, `_`.`window_end`, '{' || '"customer":' || COALESCE(JSON_STRING(`_`.`customer`), 'null') || ',' || '"window_start":' || COALESCE('"' || REPLACE(REGEXP_REPLACE(CAST(CAST(`_`.`window_start` AS TIMESTAMP(6)) AS STRING), '\.?0+\z', ''), ' ', 'T') || '"', 'null') || ',' || '"window_end":' || COALESCE('"' || REPLACE(REGEXP_REPLACE(CAST(CAST(`_`.`window_end` AS TIMESTAMP(6)) AS STRING), '\.?0+\z', ''), ' ', 'T') || '"', 'null') || '}'
FROM (
SELECT `orders`.`customer` AS `customer`,
  COUNT(*) AS `n`,
  `orders`.window_start AS `window_start`,
  `orders`.window_end AS `window_end`
FROM TABLE(HOP(TABLE `orders`, DESCRIPTOR(`_event_time`), INTERVAL '0 00:00:30.000' DAY(3) TO SECOND, INTERVAL '0 00:02:00.000' DAY(3) TO SECOND)) AS `orders`
WHERE (`orders`.`id` > CAST(0 AS BIGINT))
GROUP BY `orders`.`customer`, `orders`.window_start, `orders`.window_end
) AS `_`;
