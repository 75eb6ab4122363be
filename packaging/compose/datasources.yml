# Grafana's data sources. The dashboards use Prometheus, so that they also work while the cluster is down.
apiVersion: 1
datasources:
- name: Prometheus
  uid: prometheus
  type: prometheus
  access: proxy
  url: http://prometheus:9090
  isDefault: true
  jsonData: {httpMethod: POST, timeInterval: 15s}
- name: Quorate
  uid: quorate
  type: prometheus
  access: proxy
  url: http://quorate:9240
  jsonData: {httpMethod: POST, timeInterval: 15s, httpHeaderName1: Authorization}
  secureJsonData: {httpHeaderValue1: "Bearer $__file{/secrets/tokens/grafana}"}
