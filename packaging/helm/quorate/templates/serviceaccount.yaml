{{- if .Values.serviceAccount.create -}}
# It has no rights in Kubernetes. A cloud can give it a role for the archive.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "quorate.serviceAccount" . | quote }}
  {{- include "quorate.metadata" . | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
