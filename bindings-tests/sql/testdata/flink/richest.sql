INSERT INTO `richest_flink`
SELECT `_`.`shop`, `_`.`total`, COALESCE(CAST(`_`.`shop` AS STRING), 'null')
FROM (
SELECT * FROM (
SELECT `_1`.`shop` AS `shop`,
  `_1`.`total` AS `total`,
  ROW_NUMBER() OVER (ORDER BY `_1`.`total` DESC NULLS LAST) AS `_3`
FROM (
SELECT `orders`.`shop` AS `shop`,
  SUM(CAST(CAST((`orders`.`amount` - 50) AS DECIMAL(13,2)) AS DECIMAL(38,2))) AS `total`
FROM `orders` AS `orders`
GROUP BY `orders`.`shop`
) AS `_1`
)
WHERE `_3` <= 3
) AS `_`;
