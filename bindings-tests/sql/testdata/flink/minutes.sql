INSERT INTO `minutes_flink`
SELECT `_`.`window_start`, `_`.`shop`, `_`.`total`, UNHEX(COALESCE(CASE WHEN REGEXP(RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '^(2D)?(3[0-9])+(2E(3[0-9])+)?$') THEN '00' ELSE '' END || RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '006E756C6C'))
FROM (
SELECT `orders`.window_start AS `window_start`,
  `orders`.window_end AS `window_end`,
  `orders`.`shop` AS `shop`,
  SUM(CAST(`orders`.`amount` AS DECIMAL(38,2))) AS `total`
FROM TABLE(TUMBLE(TABLE `orders`, DESCRIPTOR(`_event_time`), INTERVAL '0 00:01:00.000' DAY(3) TO SECOND)) AS `orders`
GROUP BY `orders`.window_start, `orders`.window_end, `orders`.`shop`
) AS `_`;
