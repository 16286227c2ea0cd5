apiVersion: v2
name: kvstash
description: A Redis-compatible store, as a single server, a group with failover, or a cluster
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.27.0-0"
