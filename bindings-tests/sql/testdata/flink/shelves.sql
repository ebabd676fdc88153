INSERT INTO `shelves_flink`
SELECT `_`.`item`, `_`.`n`, `_`.`first`, COALESCE(`_`.`item`, U&'\0000null')
FROM (
SELECT `stock`.`item` AS `item`,
  SUM(CAST(`stock`.`count` AS DECIMAL(38,0))) AS `n`,
  MIN(`stock`.`shop`) AS `first`
FROM `stock` AS `stock`
GROUP BY `stock`.`item`
) AS `_`;
