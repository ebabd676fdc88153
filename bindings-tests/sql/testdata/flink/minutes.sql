INSERT INTO `minutes_flink`
SELECT `_`.`window_start`, `_`.`shop`, `_`.`total`, COALESCE(CAST(`_`.`shop` AS STRING), 'null')
FROM (
SELECT `orders`.window_start AS `window_start`,
  `orders`.window_end AS `window_end`,
  `orders`.`shop` AS `shop`,
  SUM(CAST(`orders`.`amount` AS DECIMAL(38,2))) AS `total`
FROM TABLE(TUMBLE(TABLE `orders`, DESCRIPTOR(`_event_time`), INTERVAL '0 00:01:00.000' DAY(3) TO SECOND)) AS `orders`
GROUP BY `orders`.window_start, `orders`.window_end, `orders`.`shop`
) AS `_`;
