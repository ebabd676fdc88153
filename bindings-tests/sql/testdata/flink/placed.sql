-- Create the topic placed_flink first.
-- Flink has no dead letters: it drops late records, and a bad record fails the job or changes the result.
-- Flink truncates event times to milliseconds in sessions and ASOF joins.
SET 'pipeline.name' = 'placed_flink';
SET 'execution.checkpointing.interval' = '1 s';
SET 'table.local-time-zone' = 'UTC';
SET 'table.exec.resource.default-parallelism' = '-1';
CREATE TEMPORARY TABLE `orders` (
  `_key` STRING,
  `_timestamp` TIMESTAMP(3) METADATA FROM 'timestamp' VIRTUAL,
  `_partition` INT METADATA FROM 'partition' VIRTUAL,
  `_offset` BIGINT METADATA FROM 'offset' VIRTUAL,
  `id` BIGINT,
  `customer` STRING,
  `ts` STRING,
  `ts_parsed` AS CASE WHEN IS_DIGIT(`ts`) THEN CAST(TO_TIMESTAMP_LTZ(CAST(`ts` AS BIGINT), 3) AS TIMESTAMP(6))
    WHEN CHAR_LENGTH(`ts`) > 24 AND SUBSTRING(`ts`, -6, 1) IN ('+', '-')
    THEN CAST(REPLACE(SUBSTRING(`ts`, 1, CHAR_LENGTH(`ts`) - 6), 'T', ' ') AS TIMESTAMP(6)) - (CAST(SUBSTRING(`ts`, -6, 3) AS INT) * 60 + CAST(SUBSTRING(`ts`, -6, 1) || SUBSTRING(`ts`, -2) AS INT)) * INTERVAL '1' MINUTE
    ELSE CAST(REPLACE(REPLACE(`ts`, 'Z', ''), 'T', ' ') AS TIMESTAMP(6)) END,
  `_key_bytes` AS CAST(`_key` AS BYTES),
  `_event_time` AS CAST(CASE WHEN IS_DIGIT(`ts`) THEN CAST(TO_TIMESTAMP_LTZ(CAST(`ts` AS BIGINT), 3) AS TIMESTAMP(6))
    WHEN CHAR_LENGTH(`ts`) > 24 AND SUBSTRING(`ts`, -6, 1) IN ('+', '-')
    THEN CAST(REPLACE(SUBSTRING(`ts`, 1, CHAR_LENGTH(`ts`) - 6), 'T', ' ') AS TIMESTAMP(6)) - (CAST(SUBSTRING(`ts`, -6, 3) AS INT) * 60 + CAST(SUBSTRING(`ts`, -6, 1) || SUBSTRING(`ts`, -2) AS INT)) * INTERVAL '1' MINUTE
    ELSE CAST(REPLACE(REPLACE(`ts`, 'Z', ''), 'T', ' ') AS TIMESTAMP(6)) END AS TIMESTAMP(3)),
  WATERMARK FOR `_event_time` AS `_event_time` - INTERVAL '0 00:00:05.001' DAY(3) TO SECOND
) WITH (
  'connector' = 'kafka',
  'topic' = 'orders',
  'value.format' = 'json',
  'key.format' = 'raw',
  'value.fields-include' = 'EXCEPT_KEY',
  'key.fields' = '_key',
  'properties.bootstrap.servers' = 'ottla:9092',
  'properties.group.id' = 'placed_flink',
  'properties.isolation.level' = 'read_committed',
  'scan.watermark.idle-timeout' = '60000 ms',
  'scan.startup.mode' = 'earliest-offset'
);
CREATE TEMPORARY TABLE `customers_records` (
  `_value` STRING,
  `_key` STRING,
  `_timestamp` TIMESTAMP(3) METADATA FROM 'timestamp' VIRTUAL,
  `_partition` INT METADATA FROM 'partition' VIRTUAL,
  `_offset` BIGINT METADATA FROM 'offset' VIRTUAL,
  `id` AS NULLIF(`_key`, U&'\0000null'),
  `country` AS JSON_VALUE(`_value`, '$.country'),
  `age` AS CAST(JSON_VALUE(`_value`, '$.age') AS INTEGER),
  `rate` AS CAST(JSON_VALUE(`_value`, '$.rate') AS DOUBLE),
  `seen_parsed` AS CASE WHEN IS_DIGIT(JSON_VALUE(`_value`, '$.seen')) THEN CAST(TO_TIMESTAMP_LTZ(CAST(JSON_VALUE(`_value`, '$.seen') AS BIGINT), 3) AS TIMESTAMP(6))
    WHEN CHAR_LENGTH(JSON_VALUE(`_value`, '$.seen')) > 24 AND SUBSTRING(JSON_VALUE(`_value`, '$.seen'), -6, 1) IN ('+', '-')
    THEN CAST(REPLACE(SUBSTRING(JSON_VALUE(`_value`, '$.seen'), 1, CHAR_LENGTH(JSON_VALUE(`_value`, '$.seen')) - 6), 'T', ' ') AS TIMESTAMP(6)) - (CAST(SUBSTRING(JSON_VALUE(`_value`, '$.seen'), -6, 3) AS INT) * 60 + CAST(SUBSTRING(JSON_VALUE(`_value`, '$.seen'), -6, 1) || SUBSTRING(JSON_VALUE(`_value`, '$.seen'), -2) AS INT)) * INTERVAL '1' MINUTE
    ELSE CAST(REPLACE(REPLACE(JSON_VALUE(`_value`, '$.seen'), 'Z', ''), 'T', ' ') AS TIMESTAMP(6)) END,
  `limit` AS CAST(JSON_VALUE(`_value`, '$.limit') AS DECIMAL(21,2)),
  `_key_bytes` AS CAST(`_key` AS BYTES),
  `_event_time` AS CAST(`_timestamp` AS TIMESTAMP(3)),
  WATERMARK FOR `_event_time` AS `_event_time` - INTERVAL '0 00:00:05.001' DAY(3) TO SECOND
) WITH (
  'connector' = 'kafka',
  'topic' = 'customers',
  'value.format' = 'raw',
  'key.format' = 'raw',
  'value.fields-include' = 'EXCEPT_KEY',
  'key.fields' = '_key',
  'properties.bootstrap.servers' = 'ottla:9092',
  'properties.group.id' = 'placed_flink',
  'properties.isolation.level' = 'read_committed',
  'scan.watermark.idle-timeout' = '60000 ms',
  'scan.startup.mode' = 'earliest-offset'
);
CREATE TEMPORARY VIEW `customers_versions` AS SELECT * FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY `_key` ORDER BY `_event_time` DESC) AS `_rank` FROM `customers_records`
) WHERE `_rank` = 1;
CREATE TEMPORARY TABLE `placed_flink` (
  `number` BIGINT,
  `id` STRING,
  `country` STRING,
  `age` INTEGER,
  `rate` DOUBLE,
  `seen` TIMESTAMP(6),
  `limit` DECIMAL(21,2),
  `_key` BYTES,
  `_timestamp` TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'
) WITH (
  'connector' = 'kafka',
  'topic' = 'placed_flink',
  'value.format' = 'json',
  'key.format' = 'raw',
  'value.fields-include' = 'EXCEPT_KEY',
  'key.fields' = '_key',
  'properties.bootstrap.servers' = 'ottla:9092',
  'sink.delivery-guarantee' = 'exactly-once',
  'sink.transactional-id-prefix' = 'placed_flink',
  'properties.transaction.timeout.ms' = '900000',
  'value.json.timestamp-format.standard' = 'ISO-8601',
  'value.json.encode.decimal-as-plain-number' = 'true'
);
INSERT INTO `placed_flink`
SELECT `_`.`number`, `_`.`id`, `_`.`country`, `_`.`age`, `_`.`rate`, `_`.`seen`, `_`.`limit`, `_`.`_key`, CAST(`_`.`_time` AS TIMESTAMP_LTZ(3))
FROM (
SELECT `o`.`id` AS `number`,
  `c`.`id` AS `id`,
  `c`.`country` AS `country`,
  `c`.`age` AS `age`,
  `c`.`rate` AS `rate`,
  `c`.`seen_parsed` AS `seen`,
  `c`.`limit` AS `limit`,
  `o`.`_key_bytes` AS `_key`,
  `o`.`_timestamp` AS `_time`,
  `o`.`_partition` AS `_partition`,
  `o`.`_offset` AS `_offset`,
  `o`.`ts_parsed` AS `_event`
FROM `orders` AS `o`
LEFT JOIN `customers_versions` FOR SYSTEM_TIME AS OF `o`.`_event_time` AS `c` ON `o`.`customer` = `c`.`_key` AND `c`.`_value` IS NOT NULL
) AS `_`;
