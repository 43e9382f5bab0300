# Prometheus in the compose profile "monitoring".
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [rules/findings.yml, rules/figures.yml]

scrape_configs:
  - job_name: partstore
    authorization: {credentials_file: metrics_token}
    file_sd_configs: [{files: [nodes.yml]}]
