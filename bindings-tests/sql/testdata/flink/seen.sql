INSERT INTO `seen_flink`
SELECT `_`.`shop`, UNHEX(COALESCE(CASE WHEN REGEXP(RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '^(2D)?(3[0-9])+(2E(3[0-9])+)?$') THEN '00' ELSE '' END || RIGHT(LPAD(HEX(CAST(`_`.`shop` AS BIGINT)), 16, '0'), 8), '006E756C6C'))
FROM (
SELECT `orders`.`shop` AS `shop`
FROM `orders` AS `orders`
GROUP BY `orders`.`shop`
) AS `_`;
