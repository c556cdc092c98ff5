apiVersion: v2
name: andon
description: Gateways that enforce restrictions on AI models, and their control planes
version: 0.8.0
appVersion: "0.8.0"
kubeVersion: ">=1.27.0-0"
