INSERT INTO `big_flink`
SELECT `_`.`id`, `_`.`customer`, `_`.`amount`, `_`.`ts`, `_`.`twice`, `_`.`_key`, CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `orders`.`id` AS `id`,
  `orders`.`customer` AS `customer`,
  `orders`.`amount` AS `amount`,
  `orders`.`ts_parsed` AS `ts`,
  CAST((`orders`.`amount` * 2) AS DECIMAL(18,2)) AS `twice`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`
FROM `orders` AS `orders`
WHERE (CAST((`orders`.`amount` * 2) AS DECIMAL(18,2)) > CAST(100.00 AS DECIMAL(18,2)))
) AS `_`;
