INSERT INTO `seen_flink`
SELECT `_`.`shop`, COALESCE(CAST(`_`.`shop` AS STRING), 'null')
FROM (
SELECT `orders`.`shop` AS `shop`
FROM `orders` AS `orders`
GROUP BY `orders`.`shop`
) AS `_`;
