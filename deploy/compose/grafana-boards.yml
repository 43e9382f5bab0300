apiVersion: 1
providers:
  - {name: Partstore, type: file, options: {path: /boards}}
