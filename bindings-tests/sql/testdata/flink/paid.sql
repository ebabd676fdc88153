INSERT INTO `paid_flink`
SELECT `_`.`id`, `_`.`paid`, UNHEX(COALESCE(RIGHT(LPAD(HEX(CAST(`_`.`id` AS BIGINT)), 16, '0'), 16), '006E756C6C')), CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `o`.`id` AS `id`,
  `p`.`_rowtime` AS `paid`,
  `p`.`_event_time` AS `paid_time`,
  `o`.`_key_bytes` AS `_key`,
  `o`.`_timestamp` AS `_time`,
  `o`.`_partition` AS `_partition`,
  `o`.`_offset` AS `_offset`,
  `o`.`ts_parsed` AS `_event`
FROM `orders` AS `o`
INNER JOIN `payments` AS `p` ON (`p`.`id` = `o`.`id`) AND (`p`.`_event_time` >= `o`.`_event_time` AND (`p`.`_rowtime` > `o`.`ts_parsed`)) AND (`p`.`_event_time` <= (`o`.`_event_time` + INTERVAL '0 00:00:20.000' DAY(3) TO SECOND) AND (`p`.`_rowtime` <= (`o`.`ts_parsed` + INTERVAL '0 00:00:20.000' DAY(3) TO SECOND)))
WHERE (`o`.`id` > CAST(0 AS BIGINT))
) AS `_`;
