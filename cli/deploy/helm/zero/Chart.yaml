apiVersion: v2
name: zero
description: MariaDB or MySQL with lossless automatic failover
type: application
version: 0.7.0
appVersion: "0.7.0"
# The proxies' image has no shell, so their preStop hook needs the action "sleep".
kubeVersion: ">=1.30.0-0"
