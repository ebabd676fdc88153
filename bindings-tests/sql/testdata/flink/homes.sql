INSERT INTO `homes_flink`
SELECT `_`.`id`, `_`.`title`, COALESCE(`_`.`id`, U&'\0000null')
FROM (
SELECT `c`.`id` AS `id`,
  `n`.`title` AS `title`
FROM `customers` AS `c`
LEFT JOIN `countries` AS `n` ON (`c`.`country` = `n`.`code`)
) AS `_`;
