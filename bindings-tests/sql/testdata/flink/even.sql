INSERT INTO `even_flink`
SELECT `_`.`id`, `_`.`age`, COALESCE(`_`.`id`, U&'\0000null')
FROM (
SELECT `customers`.`id` AS `id`,
  `customers`.`age` AS `age`
FROM `customers` AS `customers`
WHERE (CAST(MOD(`customers`.`age`, 2) AS INTEGER) = 0)
) AS `_`;
