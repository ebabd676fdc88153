INSERT INTO `settled_flink`
SELECT `_`.`id`, `_`.`customer`, `_`.`shop`, `_`.`amount`, `_`.`ts`, `_`.`at`, UNHEX(COALESCE(RIGHT(LPAD(HEX(CAST(`_`.`id` AS BIGINT)), 16, '0'), 16), '006E756C6C')), CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `orders`.`id` AS `id`,
  `orders`.`customer` AS `customer`,
  `orders`.`shop` AS `shop`,
  `orders`.`amount` AS `amount`,
  `orders`.`ts_parsed` AS `ts`,
  `orders`.`_event_time` AS `ts_time`,
  `payments`.`at` AS `at`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`
FROM `orders` AS `orders`
INNER JOIN `payments` AS `payments` ON (`orders`.`id` = `payments`.`id`)
) AS `_`;
