{{- if .Values.monitoring.serviceMonitor -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "quorate.name" . }}
  {{- include "quorate.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{ include "quorate.label" . }}
  endpoints:
  - port: http
    scheme: http{{ if .Values.tls.httpSecret }}s{{ end }}
    relabelings:
    # A pod's address changes at each restart.
    - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
    # The alerts and dashboards tell Quorate's clusters apart by this label.
    - {action: replace, replacement: {{ .Release.Namespace }}/{{ include "quorate.name" . }}, targetLabel: cluster}
    {{- with include "quorate.client" . }}{{ trim . | nindent 4 }}{{ end }}
{{- end }}
