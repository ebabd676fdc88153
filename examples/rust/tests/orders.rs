use std::time::UNIX_EPOCH;

use orders::Cluster;
use rskafka::chrono::DateTime;
use rskafka::client::partition::{Compression, UnknownTopicHandling};
use rskafka::client::ClientBuilder;
use rskafka::record::Record;

#[tokio::test]
async fn orders_come_back() {
    let cluster = Cluster::start(&[("num.partitions", "3")]).unwrap();
    let client = ClientBuilder::new(vec![cluster.bootstrap_servers()]).build().await.unwrap();
    client.controller_client().unwrap().create_topic("orders", 1, 1, 10_000).await.unwrap();
    let orders = client.partition_client("orders", 0, UnknownTopicHandling::Retry).await.unwrap();

    let now = UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    let tea = Record {
        key: Some(b"eu".to_vec()),
        value: Some(b"tea".to_vec()),
        headers: Default::default(),
        timestamp: DateTime::from_timestamp_millis(now).unwrap(),
    };
    orders.produce(vec![tea], Compression::NoCompression).await.unwrap();

    let (found, _) = orders.fetch_records(0, 1..1_000_000, 10_000).await.unwrap();
    assert_eq!(found[0].record.value.as_deref(), Some(&b"tea"[..]));
}

#[test]
fn a_wrong_setting_is_named() {
    let error = Cluster::start(&[("num.partition", "3")]).err().unwrap();
    assert!(error.contains("num.partitions"), "{error}");
}
