apiVersion: v2
name: surehook
description: Webhook delivery server, on SQLite or an external PostgreSQL
type: application
version: 1.3.0
appVersion: "1.3.0"
# The image has no shell, so the preStop hook needs the built-in sleep action.
kubeVersion: ">=1.30.0-0"
