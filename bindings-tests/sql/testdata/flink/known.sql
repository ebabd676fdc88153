INSERT INTO `known_flink`
SELECT `_`.`id`, `_`.`age`, `_`.`_key`, CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `o`.`id` AS `id`,
  `c`.`age` AS `age`,
  `o`.`_key_bytes` AS `_key`,
  `o`.`_timestamp` AS `_time`,
  `o`.`_partition` AS `_partition`,
  `o`.`_offset` AS `_offset`,
  `o`.`ts_parsed` AS `_event`
FROM `orders` AS `o`
INNER JOIN `customers_versions` FOR SYSTEM_TIME AS OF `o`.`_event_time` AS `c` ON `o`.`customer` = `c`.`_key` AND `c`.`_value` IS NOT NULL
WHERE (CAST(MOD(`c`.`age`, 2) AS INTEGER) = 0)
) AS `_`;
