apiVersion: v2
name: etcd
description: An etcd-swift cluster that manages its own membership, with TLS, users, proxies and continuous backup
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.25.0-0"
