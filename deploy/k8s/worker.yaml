# Two workers, each with a copy of the workspace and a key of its own. They join with a ticket that has
# the right execute:
#   wn member add workers --ci --act write,strong,execute --via ADDRESS --out ticket
#   kubectl --namespace wn create secret generic wn-worker --from-file ticket
apiVersion: v1
kind: Service
metadata:
  name: wn-worker
  labels: { app: wn-worker }
spec:
  clusterIP: None
  selector: { app: wn-worker }
  ports:
    - { name: http, port: 9100, targetPort: http }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: wn-worker
  labels: { app: wn-worker }
spec:
  replicas: 2
  serviceName: wn-worker
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: wn-worker }
  template:
    metadata:
      labels: { app: wn-worker }
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9100'
    spec:
      automountServiceAccountToken: false
      # A stop waits for running jobs.
      terminationGracePeriodSeconds: 3600
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        - name: join
          image: wn
          command: [sh, -c, 'test -e /data/work/.wn || exec wn join /ticket/ticket /data/work']
          env: &home
            - { name: WN_HOME, value: /data/device }
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: ticket, mountPath: /ticket, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      containers:
        - name: worker
          image: wn
          args: [-C, /data/work, worker, --slots, '4', --http, ':9100']
          env: *home
          ports:
            - { name: http, containerPort: 9100 }
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 15
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
          securityContext: *confined
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: ticket
          secret: { secretName: wn-worker, defaultMode: 0440 }
        - name: tmp
          emptyDir: { sizeLimit: 1Gi }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
