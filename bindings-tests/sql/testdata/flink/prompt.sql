INSERT INTO `prompt_flink`
SELECT `_`.`id`, `_`.`window_start`, UNHEX(COALESCE(RIGHT(LPAD(HEX(CAST(`_`.`id` AS BIGINT)), 16, '0'), 16), '006E756C6C')), CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `o`.`id` AS `id`,
  `o`.window_start AS `window_start`,
  `o`.window_end AS `window_end`,
  `o`.`_key_bytes` AS `_key`,
  `o`.`_timestamp` AS `_time`,
  `o`.`_partition` AS `_partition`,
  `o`.`_offset` AS `_offset`,
  `o`.`ts_parsed` AS `_event`
FROM TABLE(TUMBLE(TABLE `orders`, DESCRIPTOR(`_event_time`), INTERVAL '0 00:00:10.000' DAY(3) TO SECOND)) AS `o`
INNER JOIN TABLE(TUMBLE(TABLE `payments`, DESCRIPTOR(`_event_time`), INTERVAL '0 00:00:10.000' DAY(3) TO SECOND)) AS `p` ON (`o`.`id` = `p`.`id`) AND (`o`.window_start = `p`.window_start) AND (`o`.window_end = `p`.window_end)
WHERE (`o`.`id` > CAST(0 AS BIGINT))
) AS `_`;
