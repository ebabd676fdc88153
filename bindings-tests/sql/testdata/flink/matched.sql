INSERT INTO `matched_flink`
SELECT `_`.`sold`, `_`.`paid`, UNHEX(COALESCE(RIGHT(LPAD(HEX(CAST(`_`.`_joined` AS BIGINT)), 16, '0'), 16), '006E756C6C'))
FROM (
SELECT `o`.`id` AS `sold`,
  `p`.`id` AS `paid`,
  COALESCE(`o`.`id`, `p`.`id`) AS `_joined`
FROM `orders` AS `o`
FULL JOIN `payments` AS `p` ON (`p`.`id` = `o`.`id`) AND ((`p`.`_event_time` >= `o`.`_event_time` AND (`p`.`_rowtime` >= `o`.`ts_parsed`)) AND (`p`.`_event_time` <= (`o`.`_event_time` + INTERVAL '0 00:00:20.000' DAY(3) TO SECOND) AND (`p`.`_rowtime` <= (`o`.`ts_parsed` + INTERVAL '0 00:00:20.000' DAY(3) TO SECOND))))
WHERE (COALESCE(`o`.`id`, `p`.`id`) > CAST(0 AS BIGINT))
) AS `_`;
