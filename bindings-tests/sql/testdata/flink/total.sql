INSERT INTO `total_flink`
SELECT `_`.`n`, `_`.`highest`, '[' || '' || ']'
FROM (
SELECT COUNT(DISTINCT `orders`.`customer`) AS `n`,
  MAX(`orders`.`amount`) AS `highest`
FROM `orders` AS `orders`
) AS `_`;
