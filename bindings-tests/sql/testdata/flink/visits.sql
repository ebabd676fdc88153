INSERT INTO `visits_flink`
SELECT `_`.`customer`, `_`.`window_start`, `_`.`window_end`, `_`.`n`, COALESCE(`_`.`customer`, U&'\0000null')
FROM (
SELECT `orders`.`customer` AS `customer`,
  `orders`.window_start AS `window_start`,
  (`orders`.window_end + INTERVAL '0 00:00:00.001' DAY(3) TO SECOND) AS `window_end`,
  COUNT(*) AS `n`
FROM TABLE(SESSION(TABLE `orders` PARTITION BY (`customer`), DESCRIPTOR(`_event_time`), INTERVAL '0 00:00:09.999' DAY(3) TO SECOND)) AS `orders`
GROUP BY `orders`.`customer`, `orders`.window_start, `orders`.window_end
) AS `_`;
