apiVersion: v2
name: sluice
description: A cluster of Sluice, a Kafka-compatible streaming platform
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.27.0-0"
