INSERT INTO `received_flink`
SELECT `_`.`shop`, `_`.`id`, UNHEX(COALESCE(RIGHT(LPAD(HEX(CAST(`_`.`id` AS BIGINT)), 16, '0'), 16), '006E756C6C')), CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `o`.`shop` AS `shop`,
  `p`.`id` AS `id`,
  `p`.`_key_bytes` AS `_key`,
  `p`.`_rowtime` AS `_time`,
  `p`.`_partition` AS `_partition`,
  `p`.`_offset` AS `_offset`
FROM `orders` AS `o`
RIGHT JOIN `payments` AS `p` ON (`p`.`id` = `o`.`id`) AND ((`p`.`_event_time` >= `o`.`_event_time` AND (`p`.`_rowtime` >= `o`.`ts_parsed`)) AND (`p`.`_event_time` <= (`o`.`_event_time` + INTERVAL '0 00:00:20.000' DAY(3) TO SECOND) AND (`p`.`_rowtime` <= (`o`.`ts_parsed` + INTERVAL '0 00:00:20.000' DAY(3) TO SECOND))))
WHERE (`p`.`id` > CAST(0 AS BIGINT))
) AS `_`;
