apiVersion: v2
name: ottla
description: A Kafka-compatible broker cluster
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.28.0-0"  # since then a pod has its ordinal as a label
