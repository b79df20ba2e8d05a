# Three anchors, each with a key, a name and a volume of its own. Until an anchor has an owner, the address
# in its log includes a secret, and the first device that adds it by that address becomes the owner.
apiVersion: v1
kind: Service
metadata:
  name: wn-anchor
  labels: { app: wn-anchor }
spec:
  clusterIP: None
  # A member that syncs may fill an anchor before it counts as ready.
  publishNotReadyAddresses: true
  selector: { app: wn-anchor }
  ports:
    - { name: sync, port: 5000, targetPort: sync }
    - { name: http, port: 5001, targetPort: http }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: wn-anchor
  labels: { app: wn-anchor }
spec:
  replicas: 3
  serviceName: wn-anchor
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: wn-anchor }
  template:
    metadata:
      labels: { app: wn-anchor }
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '5001'
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Otherwise each start waits until Kubernetes has given every file to the group again.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app: wn-anchor }
      initContainers:
        # The address that members are told, unless there is a configuration already.
        - name: address
          image: wn
          command:
            - sh
            - -c
            - >-
              umask 077 && mkdir -p /data/anchor && test -e /data/anchor/anchor.json ||
              printf '{"address":"%s.wn-anchor.%s.svc:5000"}\n' "$POD" "$NAMESPACE" > /data/anchor/anchor.json
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 64Mi }
          volumeMounts:
            - { name: data, mountPath: /data }
      containers:
        - name: anchor
          image: wn
          args: [anchor, --root, /data/anchor, --listen, ':5000', --http, ':5001']
          ports:
            - { name: sync, containerPort: 5000 }
            - { name: http, containerPort: 5001 }
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 15
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext: *confined
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 768Mi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tmp
          emptyDir: { sizeLimit: 16Mi }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
