apiVersion: v2
name: quorate
description: Replicated long-term storage for Prometheus
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.30.0-0"
home: https://github.com/quorate/quorate
