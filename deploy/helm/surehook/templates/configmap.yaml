apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "surehook.metadata" . | nindent 2 }}
data:
  surehook.yaml: |
    {{- include "surehook.config" . | nindent 4 }}
  {{- with .Values.sources }}
  sources.yaml: |
    {{- dict "sources" . | toYaml | nindent 4 }}
  {{- end }}
