{{- if .Values.networkPolicy -}}
# The port between nodes is for the nodes alone.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "quorate.name" . }}
  {{- include "quorate.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{ include "quorate.label" . }}
  policyTypes: [Ingress]
  ingress:
  - ports:
    - port: http
  - ports:
    - port: peer
    from:
    - podSelector:
        matchLabels:
          {{ include "quorate.label" . }}
{{- end }}
