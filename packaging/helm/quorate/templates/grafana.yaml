{{- /* The sidecars of Grafana's chart find these ConfigMaps by their labels. */}}
{{- $namespace := .Values.grafana.namespace | default .Release.Namespace | quote }}
{{- if .Values.grafana.dashboards }}
{{- range $path, $_ := .Files.Glob "files/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" $ }}-dashboard{{ base $path | trimPrefix "quorate" | trimSuffix ".json" }}
  namespace: {{ $namespace }}
  labels:
    {{ include "quorate.label" $ }}
    grafana_dashboard: "1"
data:
  {{- ($.Files.Glob $path).AsConfig | nindent 2 }}
{{- end }}
{{- end }}
{{- if .Values.grafana.dataSource }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" . }}-datasource
  namespace: {{ $namespace }}
  labels:
    {{ include "quorate.label" . }}
    grafana_datasource: "1"
data:
  {{ include "quorate.name" . }}.yaml: |
    apiVersion: 1
    datasources:
    - name: {{ include "quorate.name" . | title }}
      uid: {{ include "quorate.name" . | trunc 40 }}
      type: prometheus
      access: proxy
      url: {{ include "quorate.url" . }}
      jsonData:
        httpMethod: POST
        timeInterval: 30s   # the scrape interval of kube-prometheus-stack
        httpHeaderName1: Authorization
        {{- if .Values.tls.httpSecret }}
        tlsAuthWithCACert: true
        {{- end }}
      secureJsonData:   # from Grafana's environment
        httpHeaderValue1: Bearer $QUORATE_TOKEN
        {{- if .Values.tls.httpSecret }}
        tlsCACert: $QUORATE_CA
        {{- end }}
{{- end }}
