INSERT INTO `newest_flink`
SELECT `_`.`id`, `_`.`customer`, `_`.`shop`, `_`.`amount`, `_`.`ts`, COALESCE(CAST(`_`.`shop` AS STRING), 'null')
FROM (
SELECT * FROM (
SELECT `orders`.`id` AS `id`,
  `orders`.`customer` AS `customer`,
  `orders`.`shop` AS `shop`,
  `orders`.`amount` AS `amount`,
  `orders`.`ts_parsed` AS `ts`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`,
  ROW_NUMBER() OVER (PARTITION BY `orders`.`shop` ORDER BY `orders`.`ts_parsed` DESC NULLS LAST, `orders`.`_timestamp` DESC, `orders`.`_partition` DESC, `orders`.`_offset` DESC) AS `_10`
FROM `orders` AS `orders`
)
WHERE `_10` = 1
) AS `_`;
