INSERT INTO `rekeyed_flink`
SELECT `_`.`id`, `_`.`customer`, `_`.`ts`, COALESCE(CAST(`_`.`id` AS STRING), 'null'), CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `orders`.`id` AS `id`,
  `orders`.`customer` AS `customer`,
  `orders`.`ts_parsed` AS `ts`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`
FROM `orders` AS `orders`
) AS `_`;
