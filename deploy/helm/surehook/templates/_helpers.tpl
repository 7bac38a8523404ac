{{- define "surehook.name" -}}
{{ .Release.Name }}{{ if not (contains "surehook" .Release.Name) }}-surehook{{ end }}
{{- end }}

{{- define "surehook.selector" -}}
app.kubernetes.io/name: surehook
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Ends with the labels, so that a caller can append more. */}}
{{- define "surehook.metadata" -}}
name: {{ include "surehook.name" . }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "surehook.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "surehook.config" -}}
{{- $settings := deepCopy (.Values.settings | default dict) }}
{{- $_ := set $settings "shutdown-grace" (printf "%ds" (int .Values.shutdownGraceSeconds)) }}
{{- if and .Values.database.existingSecret (not (hasKey $settings "database-wait")) }}
  {{- $_ = set $settings "database-wait" (printf "%ds" (min (int .Values.startupTimeoutSeconds) 86400)) }}
{{- end }}
{{- with .Values.ingress }}
  {{- if and .enabled .tlsSecret (not (hasPrefix "*" .host)) (not (hasKey $settings "public-url")) }}
    {{- $_ = set $settings "public-url" (printf "https://%s" .host) }}
  {{- end }}
{{- end }}
{{- toYaml $settings }}
{{- end }}
