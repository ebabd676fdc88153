INSERT INTO `newest_flink`
SELECT `_`.`id`, `_`.`customer`, `_`.`shop`, `_`.`amount`, `_`.`ts`, UNHEX(COALESCE(CASE WHEN REGEXP(RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '^(2D)?(3[0-9])+(2E(3[0-9])+)?$') THEN '00' ELSE '' END || RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '006E756C6C'))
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
