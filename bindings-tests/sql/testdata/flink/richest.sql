INSERT INTO `richest_flink`
SELECT `_`.`shop`, `_`.`total`, UNHEX(COALESCE(CASE WHEN REGEXP(RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '^(2D)?(3[0-9])+(2E(3[0-9])+)?$') THEN '00' ELSE '' END || RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '006E756C6C'))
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
