# Enables every optional resource of the chart.
replicas: 3
existingSecret: partstore
tls: {existingSecret: certificate}
settings: {access_log: off, allow_short_secrets: false, max_open_uploads: 2000000, trusted_proxies: [10.0.0.0/8, 172.16.0.0/12]}
ingress:
  s3: {enabled: true, host: s3.example.com, virtualHosts: true, tlsSecret: public, className: edge, annotations: {size: "0"}}
  console: {enabled: true, host: console.example.com}
  website: {enabled: true, host: sites.example.com, extraHosts: [www.example.org]}
metrics:
  serviceMonitor: {enabled: true, labels: {release: prometheus}, tlsConfig: {serverName: s3.example.com}}
  prometheusRule: {enabled: true, labels: {release: prometheus}}
provisioning:
  buckets:
    media: {quota: {objects: 10000000}}
  keys:
    web: {bucket: media, secret_env: WEB_SECRET}
extraEnv:
  - name: WEB_SECRET
    valueFrom: {secretKeyRef: {name: application, key: rootPassword}}
