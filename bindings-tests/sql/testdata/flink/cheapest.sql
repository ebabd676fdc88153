INSERT INTO `cheapest_flink`
SELECT `_`.`id`, `_`.`amount`, '[' || COALESCE(CAST(`_`.`_8` AS STRING), 'null') || ']'
FROM (
SELECT * FROM (
SELECT `orders`.`id` AS `id`,
  `orders`.`amount` AS `amount`,
  `orders`.`_key_bytes` AS `_key`,
  `orders`.`_timestamp` AS `_time`,
  `orders`.`_partition` AS `_partition`,
  `orders`.`_offset` AS `_offset`,
  `orders`.`ts_parsed` AS `_event`,
  ROW_NUMBER() OVER (ORDER BY `orders`.`amount` ASC NULLS LAST, `orders`.`id` ASC NULLS LAST, `orders`.`_timestamp`, `orders`.`_partition`, `orders`.`_offset`) AS `_8`
FROM `orders` AS `orders`
)
WHERE `_8` <= 5
) AS `_`;
