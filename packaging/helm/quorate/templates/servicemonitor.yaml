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
    {{- /* While an open cluster gets its tokens, the old pods would reject one. */}}
    {{- if or .Values.tokens.secret (include "quorate.requiresTokens" .) }}
    {{- include "quorate.authorization" . | nindent 4 }}
    {{- end }}
    {{- with include "quorate.tlsConfig" . }}{{ nindent 4 . }}{{ end }}
{{- end }}
