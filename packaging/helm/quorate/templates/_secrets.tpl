{{- define "quorate.tokensSecret" -}}
{{ .Values.tokens.secret | default (printf "%s-tokens" (include "quorate.name" .)) }}
{{- end }}

{{/* It is empty if TLS between the nodes is turned off. */}}
{{- define "quorate.peerSecret" -}}
{{- if .Values.tls.peerSecret -}}
{{ .Values.tls.peerSecret }}
{{- else if not (dig "peer" "allow_insecure" false .Values.config) -}}
{{ include "quorate.name" . }}-peer-tls
{{- end }}
{{- end }}

{{/* "true", or empty. */}}
{{- define "quorate.requiresTokens" -}}
{{ if eq (dig "access" "required" true .Values.config | toString) "true" }}true{{ end }}
{{- end }}

{{/* The kinds of Secrets that the Job creates, separated by spaces. */}}
{{- define "quorate.createdSecrets" -}}
{{- $kinds := list }}
{{- if not .Values.tokens.secret }}
  {{- $kinds = append $kinds "tokens" }}
{{- end }}
{{- if ne (include "quorate.peerSecret" .) .Values.tls.peerSecret }}
  {{- $kinds = append $kinds "peer-tls" }}
{{- end }}
{{- join " " $kinds }}
{{- end }}

{{/* What nodes with some settings speak with each other: plaintext, tls or both. */}}
{{- define "quorate.peerProtocol" -}}
{{- if not (dig "peer" "cert_file" "" .) -}}
plaintext
{{- else if eq (dig "peer" "allow_plaintext" false . | toString) "true" -}}
both
{{- else -}}
tls
{{- end }}
{{- end }}
