-- Create the topic spent_flink first, with cleanup.policy=compact.
-- Flink has no dead letters: it drops late records, and a bad record fails the job or changes the result.
SET 'pipeline.name' = 'spent_flink';
SET 'execution.checkpointing.interval' = '1 s';
SET 'table.local-time-zone' = 'UTC';
SET 'table.exec.resource.default-parallelism' = '-1';
SET 'table.exec.sink.upsert-materialize' = 'NONE';
CREATE TEMPORARY TABLE `orders` (
  `_key` STRING,
  `_timestamp` TIMESTAMP(3) METADATA FROM 'timestamp' VIRTUAL,
  `customer` STRING,
  `amount` DECIMAL(10,2),
  `ts` STRING,
  `ts_parsed` AS CASE WHEN IS_DIGIT(`ts`) THEN CAST(TO_TIMESTAMP_LTZ(CAST(`ts` AS BIGINT), 3) AS TIMESTAMP(6))
    WHEN CHAR_LENGTH(`ts`) > 24 AND SUBSTRING(`ts`, -6, 1) IN ('+', '-')
    THEN CAST(REPLACE(SUBSTRING(`ts`, 1, CHAR_LENGTH(`ts`) - 6), 'T', ' ') AS TIMESTAMP(6)) - (CAST(SUBSTRING(`ts`, -6, 3) AS INT) * 60 + CAST(SUBSTRING(`ts`, -6, 1) || SUBSTRING(`ts`, -2) AS INT)) * INTERVAL '1' MINUTE
    ELSE CAST(REPLACE(REPLACE(`ts`, 'Z', ''), 'T', ' ') AS TIMESTAMP(6)) END
) WITH (
  'connector' = 'kafka',
  'topic' = 'orders',
  'value.format' = 'json',
  'key.format' = 'raw',
  'value.fields-include' = 'EXCEPT_KEY',
  'key.fields' = '_key',
  'properties.bootstrap.servers' = 'ottla:9092',
  'properties.group.id' = 'spent_flink',
  'properties.isolation.level' = 'read_committed',
  'scan.startup.mode' = 'earliest-offset'
);
CREATE TEMPORARY TABLE `spent_flink` (
  `customer` STRING,
  `amount` DECIMAL(38,2),
  `n` BIGINT,
  `_key` STRING,
  PRIMARY KEY (`_key`) NOT ENFORCED
) WITH (
  'connector' = 'upsert-kafka',
  'topic' = 'spent_flink',
  'value.format' = 'json',
  'key.format' = 'raw',
  'value.fields-include' = 'EXCEPT_KEY',
  'properties.bootstrap.servers' = 'ottla:9092',
  'sink.delivery-guarantee' = 'exactly-once',
  'sink.transactional-id-prefix' = 'spent_flink',
  'properties.transaction.timeout.ms' = '900000',
  'value.json.timestamp-format.standard' = 'ISO-8601',
  'value.json.encode.decimal-as-plain-number' = 'true',
  'sink.buffer-flush.max-rows' = '10000',
  'sink.buffer-flush.interval' = '1 s'
);
INSERT INTO `spent_flink`
SELECT `_`.`customer`, `_`.`amount`, `_`.`n`, COALESCE(`_`.`customer`, U&'\0000null')
FROM (
SELECT `orders`.`customer` AS `customer`,
  SUM(CAST(`orders`.`amount` AS DECIMAL(38,2))) AS `amount`,
  COUNT(*) AS `n`
FROM `orders` AS `orders`
GROUP BY `orders`.`customer`
HAVING (SUM(CAST(`orders`.`amount` AS DECIMAL(38,2))) > CAST(900.00 AS DECIMAL(38,2)))
) AS `_`;
