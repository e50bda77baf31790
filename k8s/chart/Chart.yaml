apiVersion: v2
name: lance
description: LANCE, a clustered log broker for Kafka's clients
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.30.0-0"
keywords: [kafka, broker, streaming]
