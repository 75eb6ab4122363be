# Prometheus scrapes itself and the nodes, evaluates Quorate's alerts, and sends all samples to the cluster.
global:
  scrape_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
- job_name: prometheus
  static_configs: [{targets: ["prometheus:9090"]}]
- job_name: quorate
  authorization: {credentials_file: /secrets/tokens/prometheus}
  static_configs: [{targets: ["node-1:9240", "node-2:9240", "node-3:9240"]}]
remote_write:
- url: http://quorate:9240/api/v1/write
  authorization: {credentials_file: /secrets/tokens/prometheus}
  send_native_histograms: true
