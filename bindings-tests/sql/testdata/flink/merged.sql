INSERT INTO `merged_flink`
SELECT `_`.`_0`, `_`.`_1`, `_`.`_2`, CAST(`_`.`_3` AS TIMESTAMP_LTZ(3))
FROM (
SELECT CAST(`_`.`shop` AS BIGINT) AS `_0`, `_`.`ts` AS `_1`, `_`.`_key` AS `_2`, `_`.`_time` AS `_3`, `_`.`_partition` AS `_4`, `_`.`_offset` AS `_5`, `_`.`ts` AS `_6` FROM (
SELECT `orders`.`shop` AS `shop`,
  `orders`.`ts_parsed` AS `ts`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`
FROM `orders` AS `orders`
) AS `_`
UNION ALL
SELECT `_`.`id` AS `_0`, `_`.`rowtime` AS `_1`, `_`.`_key` AS `_2`, `_`.`rowtime` AS `_3`, `_`.`_partition` AS `_4`, `_`.`_offset` AS `_5`, `_`.`rowtime` AS `_6` FROM (
SELECT `payments`.`id` AS `id`,
  `payments`.`_rowtime` AS `rowtime`,
  `payments`.`_key_bytes` AS `_key`,
  `payments`.`_partition` AS `_partition`,
  `payments`.`_offset` AS `_offset`
FROM `payments` AS `payments`
) AS `_`
) AS `_`;
