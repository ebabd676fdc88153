INSERT INTO `pairs_flink`
SELECT `_`.`customer`, `_`.`part`, `_`.`mean`, '{' || '"customer":' || COALESCE(JSON_STRING(`_`.`customer`), 'null') || ',' || '"part":' || COALESCE(CAST(`_`.`part` AS STRING), 'null') || '}'
FROM (
SELECT `orders`.`customer` AS `customer`,
  CAST(MOD(`orders`.`shop`, 3) AS INTEGER) AS `part`,
  AVG(CAST(`orders`.`shop` AS DOUBLE)) AS `mean`
FROM `orders` AS `orders`
GROUP BY `orders`.`customer`, CAST(MOD(`orders`.`shop`, 3) AS INTEGER)
) AS `_`;
