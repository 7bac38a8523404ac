# The purple-wolf relay. It uses the original's ConfigMap and Secret; see docs/relay.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: surehook-relay
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: surehook-relay
spec:
  replicas: 1
  strategy: {type: Recreate} # only one process can open the SQLite database
  selector:
    matchLabels: {app.kubernetes.io/name: surehook-relay}
  template:
    metadata:
      labels: {app.kubernetes.io/name: surehook-relay}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # their SUREHOOK_RELAY_* variables would look like settings
      terminationGracePeriodSeconds: 30 # the relay needs up to shutdown-grace plus 5s
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: relay
          image: surehook # replace it with the image that you have pushed
          args: [relay, --config=/etc/purple-wolf-relay/relay.yaml, --admin-addr=0.0.0.0:9090]
          env:
            - name: SUREHOOK_MASTER_KEY
              valueFrom:
                secretKeyRef: {name: surehook-relay, key: master-key}
          envFrom:
            - secretRef: {name: purple-wolf-relay-secrets}
          ports:
            - {name: admin, containerPort: 9090}
          startupProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/purple-wolf-relay, readOnly: true}
            - {name: logs, mountPath: /var/log/traefik, readOnly: true}
            - {name: data, mountPath: /var/lib/surehook}
      volumes:
        - name: config
          configMap: {name: purple-wolf-relay-config}
        - name: logs # replace it with the volume to which Traefik writes its log
          persistentVolumeClaim: {claimName: traefik-logs}
        - name: data
          persistentVolumeClaim: {claimName: surehook-relay}
---
apiVersion: v1
kind: Service
metadata:
  name: surehook-relay
spec:
  selector: {app.kubernetes.io/name: surehook-relay}
  ports:
    - {name: admin, port: 9090, targetPort: admin}
