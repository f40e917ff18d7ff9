apiVersion: v2
name: memdb
description: A durable in-memory key-value database without a leader, which Redis clients can use
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: '>=1.25.0-0'
keywords: [database, key-value, redis]
