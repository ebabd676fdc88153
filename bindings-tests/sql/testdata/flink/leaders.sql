INSERT INTO `leaders_flink`
WITH `counted_1` AS (
SELECT `orders`.window_end AS `window_end`,
  `orders`.window_start AS `window_start`,
  CAST(MOD(`orders`.`id`, CAST(7 AS BIGINT)) AS BIGINT) AS `part`,
  SUM(CAST(`orders`.`id` AS DECIMAL(38,0))) AS `n`
FROM TABLE(TUMBLE(TABLE `orders`, DESCRIPTOR(`_event_time`), INTERVAL '0 00:01:00.000' DAY(3) TO SECOND)) AS `orders`
GROUP BY `orders`.window_start, `orders`.window_end, CAST(MOD(`orders`.`id`, CAST(7 AS BIGINT)) AS BIGINT)
)
SELECT `_`.`window_end`, `_`.`part`, `_`.`n`
FROM (
SELECT * FROM (
SELECT `counted`.`window_end` AS `window_end`,
  `counted`.`window_start` AS `window_start`,
  `counted`.`part` AS `part`,
  `counted`.`n` AS `n`,
  ROW_NUMBER() OVER (PARTITION BY `counted`.`window_start`, `counted`.`window_end` ORDER BY `counted`.`n` DESC NULLS LAST, `counted`.`part` ASC NULLS LAST) AS `_5`
FROM `counted_1` AS `counted`
)
WHERE `_5` <= 2
) AS `_`;
