{{/* The token and the authority for a Prometheus of the operator, which scrapes or writes. */}}
{{- define "quorate.authorization" -}}
authorization:
  credentials: {name: {{ include "quorate.tokensSecret" . | quote }}, key: prometheus}
{{- end }}

{{- define "quorate.tlsConfig" -}}
{{- with .Values.tls.httpSecret -}}
tlsConfig:
  serverName: {{ include "quorate.host" $ }}
  ca:
    secret: {name: {{ quote . }}, key: ca.crt}
{{- end }}
{{- end }}
