{{/* The token and the authority for a Prometheus of the operator, which scrapes or writes. */}}
{{- define "quorate.client" -}}
{{- with .Values.tokens.secret }}
authorization:
  credentials: {name: {{ quote . }}, key: prometheus}
{{- end }}
{{- with .Values.tls.httpSecret }}
tlsConfig:
  serverName: {{ include "quorate.host" $ }}
  ca:
    secret: {name: {{ quote . }}, key: ca.crt}
{{- end }}
{{- end }}
