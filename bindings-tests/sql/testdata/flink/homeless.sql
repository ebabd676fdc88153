INSERT INTO `homeless_flink`
SELECT `_`.`id`, `_`.`age`, COALESCE(`_`.`id`, U&'\0000null')
FROM (
SELECT `customers`.`id` AS `id`,
  `customers`.`age` AS `age`
FROM `customers` AS `customers`
LEFT JOIN `countries` AS `countries` ON (`customers`.`country` = `countries`.`code`)
WHERE `countries`.`code` IS NULL
) AS `_`;
