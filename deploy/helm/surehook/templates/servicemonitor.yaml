{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "surehook.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "surehook.selector" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ quote .Values.serviceMonitor.interval }}
      {{- if .Values.serviceMonitor.existingSecret }}
      authorization:
        credentials:
          name: {{ quote .Values.serviceMonitor.existingSecret }}
          key: {{ quote .Values.serviceMonitor.keyField }}
      {{- end }}
{{- end }}
