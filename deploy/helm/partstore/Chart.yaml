apiVersion: v2
name: partstore
description: Erasure-coded object store for S3 and QingStor clients
type: application
version: 0.8.0
appVersion: "0.8.0"
kubeVersion: ">=1.30.0-0"
keywords: [s3, object-storage, erasure-coding]
