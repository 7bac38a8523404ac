{{- if .Values.ingress.enabled }}
{{- /* An Ingress cannot exclude a path, so it lists every route except /metrics. */}}
{{- $settings := deepCopy (.Values.settings | default dict) }}
{{- range .Values.extraEnv }}
  {{- if .value }}
    {{- $_ := set $settings (trimPrefix "SUREHOOK_" .name | lower | replace "_" "-") .value }}
  {{- end }}
{{- end }}
{{- $prefix := (urlParse (get $settings "public-url" | toString)).path | trimSuffix "/" }}
{{- $routes := list "/v1" "/api" "/console" "/portal" "/catalog" "/inbound" "/sentinels" "/providers" "/docs" "/openapi.json" "/healthz" "/readyz" "/version" }}
{{- with get $settings "github-webhook-path" }}
  {{- $routes = append $routes . }}
{{- end }}
{{- $paths := dict }}
{{- range $base := list "" $prefix | uniq }}
  {{- range $routes }}
    {{- /* ingress-nginx accepts a dot only with this type. */}}
    {{- $_ := set $paths (print $base .) (ternary "ImplementationSpecific" "Prefix" (contains "." (print $base .))) }}
  {{- end }}
  {{- if not (contains "." $base) }}
    {{- $_ := set $paths (print $base "/") "Exact" }}
    {{- $_ = set $paths ($base | default "/") "Exact" }}
  {{- end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "surehook.metadata" . | nindent 2 }}
  {{- with .Values.ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .Values.ingress.tlsSecret }}
  tls:
    - hosts: [{{ quote .Values.ingress.host }}]
      secretName: {{ quote .Values.ingress.tlsSecret }}
  {{- end }}
  rules:
    - host: {{ quote .Values.ingress.host }}
      http:
        paths:
          {{- range $path, $type := $paths }}
          - path: {{ quote $path }}
            pathType: {{ $type }}
            backend:
              service:
                name: {{ include "surehook.name" $ }}
                port:
                  name: http
          {{- end }}
{{- end }}
