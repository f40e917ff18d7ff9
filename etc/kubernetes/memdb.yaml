# Three nodes on three machines, in different zones where there are any.
#
#   (umask 077; for role in node client admin; do memdb keygen --role $role; done > keys.toml)
#   kubectl create secret generic memdb-keys --from-file=keys.toml
#   kubectl apply -f etc/kubernetes/memdb.yaml
#
# Programs in the cluster connect to memdb://ID:SECRET@memdb-0.memdb:10000,memdb-1.memdb:10000,memdb-2.memdb:10000.
#
# Clients of Redis need what is commented out below: a setting, and a service that leads them to a node that is ready. This prints
# their URL: memdb redis-url --keys keys.toml --address memdb-redis:6379
apiVersion: v1
kind: Service
metadata:
  name: memdb
  labels: { app: memdb }
spec:
  clusterIP: None
  # Nodes find each other before they serve.
  publishNotReadyAddresses: true
  selector: { app: memdb }
  ports:
    - { name: memdb, port: 10000 }
    - { name: http, port: 10100 }
---
# apiVersion: v1
# kind: Service
# metadata:
#   name: memdb-redis
#   labels: { app: memdb }
# spec:
#   selector: { app: memdb }
#   ports:
#     - { name: redis, port: 6379 }
# ---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: memdb
spec:
  # A majority of the replicas of each key stays.
  maxUnavailable: 1
  selector:
    matchLabels: { app: memdb }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: memdb
spec:
  serviceName: memdb
  replicas: 3
  # The founders wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: memdb }
  template:
    metadata:
      labels: { app: memdb }
    spec:
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: memdb }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: memdb }
      containers:
        - name: memdb
          image: registry.example/memdb:0.3.0 # yours: the Dockerfile is in etc/docker
          imagePullPolicy: IfNotPresent
          ports:
            - { name: memdb, containerPort: 10000 }
            - { name: http, containerPort: 10100 }
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: MEMDB_NODE_LISTEN, value: '0.0.0.0:10000' }
            - { name: MEMDB_NODE_ADVERTISE, value: '$(POD).memdb:10000' }
            - { name: MEMDB_NODE_HTTP, value: '0.0.0.0:10100' }
            - { name: MEMDB_NODE_HOST, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: MEMDB_CLUSTER_SEEDS, value: 'memdb-0.memdb:10000,memdb-1.memdb:10000,memdb-2.memdb:10000' }
            - { name: MEMDB_CLUSTER_FOUNDERS, value: '3' }
            - { name: MEMDB_AUTH_KEYS_FILE, value: /etc/memdb-keys/keys.toml }
            # At most two thirds of what the memory limit below leaves beyond 128 MiB. Change them together.
            - { name: MEMDB_STORAGE_MAX_MEMORY, value: 1280MiB }
            # - { name: MEMDB_REDIS_LISTEN, value: '0.0.0.0:6379' }
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            failureThreshold: 6
          # Reading the log takes as long as there is data.
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 5
            failureThreshold: 360
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
          resources:
            requests: { cpu: '1', memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/memdb }
            - { name: keys, mountPath: /etc/memdb-keys, readOnly: true }
      volumes:
        - name: keys
          secret: { secretName: memdb-keys, defaultMode: 0400 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
