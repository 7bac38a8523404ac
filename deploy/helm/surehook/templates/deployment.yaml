{{- $postgres := .Values.database.existingSecret -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "surehook.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  strategy:
    {{- if $postgres }}
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
    {{- else }}
    type: Recreate # only one process can open the SQLite store
    {{- end }}
  selector:
    matchLabels: {{- include "surehook.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "surehook.selector" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "surehook.config" . | sha256sum | quote }}
        {{- with .Values.sources }}
        checksum/sources: {{ toYaml . | sha256sum | quote }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The shutdown grace, plus 5s each for preStop, closing the store and a margin.
      terminationGracePeriodSeconds: {{ add .Values.shutdownGraceSeconds 15 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- range $field := list "serviceAccountName" "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" }}
      {{- with index $.Values $field }}
      {{- dict $field . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: surehook
          image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve]
          env:
            - name: SUREHOOK_LISTEN
              value: ":8080"
            - name: SUREHOOK_DATA
              value: /var/lib/surehook
            - name: SUREHOOK_CONFIG
              value: /etc/surehook/config/surehook.yaml
            - name: SUREHOOK_MASTER_KEY_FILE
              value: /etc/surehook/keys/master.key
            - name: SUREHOOK_ADMIN_KEY
              valueFrom:
                secretKeyRef:
                  name: {{ quote .Values.keys.existingSecret }}
                  key: {{ quote .Values.keys.adminKeyField }}
            {{- if $postgres }}
            - name: SUREHOOK_DATABASE
              valueFrom:
                secretKeyRef:
                  name: {{ quote .Values.database.existingSecret }}
                  key: {{ quote .Values.database.urlField }}
            {{- end }}
            {{- if .Values.sources }}
            - name: SUREHOOK_SOURCES
              value: /etc/surehook/config/sources.yaml
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            failureThreshold: {{ div .Values.startupTimeoutSeconds 2 }}
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- if $postgres }}
          lifecycle:
            preStop: # keep serving until proxies have stopped routing to this pod
              sleep: {seconds: 5}
          {{- end }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/surehook}
            - {name: config, mountPath: /etc/surehook/config, readOnly: true}
            - {name: keys, mountPath: /etc/surehook/keys, readOnly: true}
            {{- if (.Values.sourceFiles).existingSecret }}
            - {name: source-files, mountPath: /etc/surehook/sources, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: data
          {{- if $postgres }}
          emptyDir: {}
          {{- else }}
          persistentVolumeClaim:
            claimName: {{ .Values.persistence.existingClaim | default (include "surehook.name" .) | quote }}
          {{- end }}
        - name: config
          configMap:
            name: {{ include "surehook.name" . }}
        - name: keys
          secret:
            secretName: {{ quote .Values.keys.existingSecret }}
            defaultMode: 288 # 0440: owned by root and read through fsGroup
            items:
              - key: {{ quote .Values.keys.masterKeyField }}
                path: master.key
        {{- with (.Values.sourceFiles).existingSecret }}
        - name: source-files
          secret:
            secretName: {{ quote . }}
            defaultMode: 288
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
