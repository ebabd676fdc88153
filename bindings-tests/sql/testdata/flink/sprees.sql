INSERT INTO `sprees_flink`
WITH `_filtered_1` AS (
SELECT `orders`.`id` AS `id`,
  `orders`.`customer` AS `customer`,
  `orders`.`shop` AS `shop`,
  `orders`.`amount` AS `amount`,
  `orders`.`ts_parsed` AS `ts`,
  `orders`.`_event_time` AS `ts_time`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`
FROM `orders` AS `orders`
WHERE (CAST(`orders`.`amount` AS DECIMAL(12,2)) > CAST(50.00 AS DECIMAL(12,2)))
)
SELECT `_`.`customer`, `_`.`shop`, `_`.`n`, `_`.`window_start`, `_`.`window_end`, '{' || '"customer":' || COALESCE(JSON_STRING(`_`.`customer`), 'null') || ',' || '"shop":' || COALESCE(CAST(`_`.`shop` AS STRING), 'null') || '}'
FROM (
SELECT `orders`.`customer` AS `customer`,
  `orders`.`shop` AS `shop`,
  COUNT(*) AS `n`,
  `orders`.window_start AS `window_start`,
  (`orders`.window_end + INTERVAL '0 00:00:00.001' DAY(3) TO SECOND) AS `window_end`
FROM TABLE(SESSION(TABLE `_filtered_1` PARTITION BY (`customer`, `shop`), DESCRIPTOR(`ts_time`), INTERVAL '0 00:00:59.999' DAY(3) TO SECOND)) AS `orders`
GROUP BY `orders`.`customer`, `orders`.`shop`, `orders`.window_start, `orders`.window_end
HAVING ((COUNT(*) > CAST(1 AS BIGINT)) AND (`orders`.`shop` > 0))
) AS `_`;
