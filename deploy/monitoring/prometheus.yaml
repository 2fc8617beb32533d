# Prometheus for deploy/compose-cluster.yaml.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yaml

scrape_configs:
  - job_name: sluice
    static_configs:
      - targets: ["sluice-1:8092", "sluice-2:8092", "sluice-3:8092"]
