apiVersion: v1
kind: Namespace
metadata:
  name: dkv
---
# The host names of the members.
apiVersion: v1
kind: Service
metadata:
  name: members
spec:
  clusterIP: None
  # Members become ready only after they have reached each other.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: dkv }
  ports:
    - { name: peer, port: 2380, targetPort: peer }
    - { name: client, port: 3000, targetPort: client }
---
# One address for clients. It leads to the members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: client
spec:
  selector: { app.kubernetes.io/name: dkv }
  ports:
    - { name: client, port: 3000, targetPort: client }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dkv
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: dkv }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dkv
spec:
  replicas: 3
  serviceName: members
  # The first member founds the cluster only when the others answer.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: dkv }
  template:
    metadata:
      labels: { app.kubernetes.io/name: dkv }
    spec:
      automountServiceAccountToken: false
      # A service named dkv would set variables that begin with DKV_.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: dkv }
      containers:
        - name: dkv
          image: dkv
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          args:
            - --name=$(POD_NAME)
            - --initial-cluster=dkv-0=dkv-0.members.dkv.svc:2380
            - --initial-cluster=dkv-1=dkv-1.members.dkv.svc:2380
            - --initial-cluster=dkv-2=dkv-2.members.dkv.svc:2380
            - --initial-cluster-state=new
            - --advertise-nodes=$(POD_NAME)=$(POD_NAME).members.dkv.svc:3000
            - --listen-peer-address=:2380
            - --listen-client-address=:3000
            - --listen-health-address=:8080
            - --data-dir=/var/lib/dkv/data
            - --peer-cert-file=/etc/dkv/peer/tls.crt
            - --peer-key-file=/etc/dkv/peer/tls.key
            - --peer-trusted-ca-file=/etc/dkv/peer/ca.crt
            - --cert-file=/etc/dkv/server/tls.crt
            - --key-file=/etc/dkv/server/tls.key
            - --trusted-ca-file=/etc/dkv/server/ca.crt
          ports:
            - { name: peer, containerPort: 2380 }
            - { name: client, containerPort: 3000 }
            - { name: health, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /readyz, port: health }
            periodSeconds: 5
            timeoutSeconds: 5
          # A member also fails this probe while it repairs damaged data. It gets five minutes for that.
          livenessProbe:
            httpGet: { path: /livez, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          resources:
            requests: { cpu: 500m, memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/dkv }
            - { name: peer, mountPath: /etc/dkv/peer, readOnly: true }
            - { name: server, mountPath: /etc/dkv/server, readOnly: true }
      volumes:
        # 288 is the mode 0440.
        - name: peer
          secret: { secretName: dkv-peer, defaultMode: 288 }
        - name: server
          secret: { secretName: dkv-server, defaultMode: 288 }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
