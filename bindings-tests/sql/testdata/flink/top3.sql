INSERT INTO `top3_flink`
SELECT `_`.`id`, `_`.`customer`, `_`.`shop`, `_`.`amount`, `_`.`ts`, `_`.`place`, '{' || '"customer":' || COALESCE(JSON_STRING(`_`.`customer`), 'null') || ',' || '"place":' || COALESCE(CAST(`_`.`place` AS STRING), 'null') || '}'
FROM (
SELECT * FROM (
SELECT `orders`.`id` AS `id`,
  `orders`.`customer` AS `customer`,
  `orders`.`shop` AS `shop`,
  `orders`.`amount` AS `amount`,
  `orders`.`ts_parsed` AS `ts`,
  ROW_NUMBER() OVER (PARTITION BY `orders`.`customer` ORDER BY `orders`.`shop` DESC NULLS LAST, `orders`.`_timestamp`, `orders`.`_partition`, `orders`.`_offset`) AS `place`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`
FROM `orders` AS `orders`
)
WHERE `place` <= 3
) AS `_`;
