INSERT INTO `aggregates_flink`
SELECT `_`.`part`, `_`.`0 count(*)`, `_`.`1 count(s)`, `_`.`2 count(DISTINCT i)`, `_`.`3 count(*) FILTER (i > 0)`, `_`.`4 sum(i)`, `_`.`5 sum(b)`, `_`.`6 sum(m)`, `_`.`7 sum(f)`, `_`.`8 sum(DISTINCT i)`, `_`.`9 sum(i) // 2`, `_`.`10 avg(i)`, `_`.`11 avg(m)`, `_`.`12 min(s)`, `_`.`13 max(s)`, `_`.`14 min(t)`, `_`.`15 max(m)`, `_`.`16 max(d) FILTER (ok)`, `_`.`17 bool_and(ok)`, `_`.`18 bool_or(ok)`, COALESCE(CAST(`_`.`part` AS STRING), 'null')
FROM (
SELECT CAST(MOD(`samples`.`n`, 3) AS INTEGER) AS `part`,
  COUNT(*) AS `0 count(*)`,
  COUNT(`samples`.`s`) AS `1 count(s)`,
  COUNT(DISTINCT `samples`.`i`) AS `2 count(DISTINCT i)`,
  COUNT(*) FILTER (WHERE (`samples`.`i` > 0)) AS `3 count(*) FILTER (i > 0)`,
  SUM(CAST(`samples`.`i` AS DECIMAL(38,0))) AS `4 sum(i)`,
  SUM(CAST(`samples`.`b` AS DECIMAL(38,0))) AS `5 sum(b)`,
  SUM(CAST(`samples`.`m` AS DECIMAL(38,2))) AS `6 sum(m)`,
  SUM(CAST(`samples`.`f` AS DOUBLE)) AS `7 sum(f)`,
  SUM(DISTINCT CAST(`samples`.`i` AS DECIMAL(38,0))) AS `8 sum(DISTINCT i)`,
  CAST(((SUM(CAST(`samples`.`i` AS DECIMAL(38,0))) - MOD(SUM(CAST(`samples`.`i` AS DECIMAL(38,0))), CAST(2 AS DECIMAL(38,0)))) / CAST(2 AS DECIMAL(38,0))) AS DECIMAL(38,0)) AS `9 sum(i) // 2`,
  AVG(CAST(`samples`.`i` AS DOUBLE)) AS `10 avg(i)`,
  AVG(CAST(`samples`.`m` AS DOUBLE)) AS `11 avg(m)`,
  MIN(`samples`.`s`) AS `12 min(s)`,
  MAX(`samples`.`s`) AS `13 max(s)`,
  MIN(`samples`.`t_parsed`) AS `14 min(t)`,
  MAX(`samples`.`m`) AS `15 max(m)`,
  MAX(`samples`.`d`) FILTER (WHERE `samples`.`ok`) AS `16 max(d) FILTER (ok)`,
  MIN(`samples`.`ok`) AS `17 bool_and(ok)`,
  MAX(`samples`.`ok`) AS `18 bool_or(ok)`
FROM `samples` AS `samples`
GROUP BY CAST(MOD(`samples`.`n`, 3) AS INTEGER)
) AS `_`;
