{{/* quorate.yml. Merging drops the comments, so it is done only if there is something to merge. */}}
{{- define "quorate.settings" -}}
{{- if .Values.config -}}
{{ mustMergeOverwrite (include "quorate.ownSettings" . | fromYaml) .Values.config | toYaml }}
{{- else -}}
{{ include "quorate.ownSettings" . }}
{{- end }}
{{- end }}

{{- define "quorate.ownSettings" -}}
{{- $name := include "quorate.name" . -}}
# The settings of all nodes. A pod's arguments add its name, address and zone.
data_dir: /var/lib/quorate
http:
  listen: ":9240"
  allow_insecure: {{ not (include "quorate.requiresTokens" .) }}
  {{- if .Values.tls.httpSecret }}
  web_config_file: /etc/quorate/web.yml
  {{- end }}
{{- if include "quorate.peerSecret" . }}
peer:
  cert_file: /etc/quorate-peer-tls/tls.crt
  key_file: /etc/quorate-peer-tls/tls.key
  ca_file: /etc/quorate-peer-tls/ca.crt
{{- end }}
cluster:
  # The first name stands for all pods that have an address. The others keep added pods from
  # founding a second cluster while the first pods have none.
  join:
  - {{ $name }}-peers:9241
  {{- range until (include "quorate.expect" . | int) }}
  - {{ $name }}-{{ . }}.{{ $name }}-peers:9241
  {{- end }}
  expect: {{ include "quorate.expect" . }}
buckets:
  replicas: {{ .Values.replicationFactor }}
  {{- with .Values.retention }}
  retention: {{ . }}
  {{- end }}
ruler:
  directory: /etc/quorate-rules
{{- if .Values.tenantsFile }}
multi_tenancy:
  tenants_file: /etc/quorate/tenants.yml
{{- end }}
access:
  required: true
  tokens_file: /etc/quorate-tokens/tokens.yml
{{- if or .Values.archive.url .Values.archive.secret }}
archive:
  url: {{ .Values.archive.url | quote }}
  {{- if .Values.archive.secret }}
  options_file: /etc/quorate-archive/bucket.yml
  {{- end }}
{{- end }}
{{- end }}
