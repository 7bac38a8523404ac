{{- if not (and .Values.image.repository .Values.image.tag) }}
  {{- fail "image.repository and image.tag are required: build deploy/Dockerfile and push it to your registry" }}
{{- end }}
{{- if not .Values.keys.existingSecret }}
  {{- fail "keys.existingSecret is required: create a Secret with master-key and admin-key, as docs/install.md shows" }}
{{- end }}
{{- if and (gt (int .Values.replicaCount) 1) (not .Values.database.existingSecret) }}
  {{- fail "SQLite supports only one replica: set replicaCount=1, or set database.existingSecret to use PostgreSQL" }}
{{- end }}
{{- if and .Values.ingress.enabled (not .Values.ingress.host) }}
  {{- fail "ingress.host is required when ingress is enabled" }}
{{- end }}
{{- $settings := .Values.settings | default dict }}
{{- if and .Values.serviceMonitor.enabled (eq (get $settings "metrics-auth") "key") (not .Values.serviceMonitor.existingSecret) }}
  {{- fail "serviceMonitor.existingSecret is required when metrics-auth is key" }}
{{- end }}
{{- if and .Values.sources (hasKey $settings "sources") }}
  {{- fail "settings.sources names another file than the chart's sources: set only one of them" }}
{{- end }}
{{- range $source := .Values.sources }}
  {{- $objects := list $source }}
  {{- range $name, $value := omit $source "headers" }}
    {{- if kindIs "map" $value }}
      {{- $objects = append $objects $value }}
    {{- end }}
  {{- end }}
  {{- range $object := $objects }}
    {{- range $field := list "secret" "previous_secret" "url" "password" "token" }}
      {{- if hasKey $object $field }}
        {{- fail (printf "source %s would put a secret in a ConfigMap: use %s_file with sourceFiles.existingSecret" $source.name $field) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if regexMatch `://[^\s"]*:[^\s"]*@` (toJson $source) }}
    {{- fail (printf "source %s would put an address with a password in a ConfigMap: use a file in sourceFiles.existingSecret" $source.name) }}
  {{- end }}
{{- end }}

{{- /* Overriding these would bypass the checks above, or break the probes and mounts. */}}
{{- $managed := dict
  "master-key" "keys.existingSecret"
  "master-key-file" "keys.existingSecret"
  "admin-key" "keys.existingSecret"
  "database" "database.existingSecret"
  "data" "persistence"
  "listen" "service.port"
  "console-listen" "service.port"
  "config" "settings"
  "shutdown-grace" "shutdownGraceSeconds"
  "tls-cert" "ingress.tlsSecret"
  "tls-key" "ingress.tlsSecret" }}
{{- range $setting, $value := $managed }}
  {{- if hasKey $settings $setting }}
    {{- fail (printf "settings.%s is managed by the chart: use %s" $setting $value) }}
  {{- end }}
  {{- range $.Values.extraEnv }}
    {{- if eq .name (printf "SUREHOOK_%s" ($setting | upper | replace "-" "_")) }}
      {{- fail (printf "extraEnv %s is managed by the chart: use %s" .name $value) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* The server would refuse a misspelled name, but only after its value was in the ConfigMap. */}}
{{- $secrets := list "masterkey" "adminkey" "database" "svixjwtsecret" "oidcclientsecret" "githubwebhooksecret" "notifyurl" }}
{{- $addresses := list "databaselisten" "egressproxy" "outbox" "smtpurl" "otlpendpoint" }}
{{- range $setting, $value := $settings }}
  {{- $name := regexReplaceAll "[-_]" (lower $setting) "" | trimPrefix "surehook" }}
  {{- $text := toString $value }}
  {{- $secret := or (has $name $secrets) (regexMatch `://\S*:\S*@` $text) }}
  {{- if has $name $addresses }}
    {{- $secret = regexMatch `(?i):.*@|(password|passwd|pwd|secret|token|api.?key)\s*=` (regexReplaceAll `^\s*[\w+.-]+://` $text "") }}
  {{- end }}
  {{- if $secret }}
    {{- fail (printf "settings.%s would put a secret in a ConfigMap: set SUREHOOK_%s in extraEnv, with valueFrom" $setting ($setting | upper | replace "-" "_" | trimPrefix "SUREHOOK_")) }}
  {{- end }}
{{- end }}
