apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" . }}-rules
  {{- include "quorate.metadata" . | nindent 2 }}
{{- with .Values.rules.files }}
data:
  {{- range $file, $content := . }}
  {{ $file }}: {{ ternary $content (toYaml $content) (kindIs "string" $content) | quote }}
  {{- end }}
{{- end }}
