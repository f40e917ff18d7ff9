# Three nodes on three machines and the manager, for any namespace. docs/reference/kubernetes.md says how to connect.
# `npm run manifest` renders this file from the chart in etc/helm/memdb.
#
# Put in your image for registry.example/memdb, then:
#
#   (umask 077; for role in node client admin apps; do memdb keygen --role $role; done > keys.toml)
#   kubectl create secret generic memdb-keys --from-file=keys.toml
#   domain=NAMESPACE.svc.cluster.local
#   openssl req -x509 -newkey rsa:3072 -nodes -days 3650 -subj /CN=memdb -keyout tls.key -out tls.crt \
#     -addext "subjectAltName=DNS:*.memdb.$domain,DNS:*.$domain,DNS:localhost"
#   kubectl create secret generic memdb-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt=tls.crt
#   kubectl apply -f etc/kubernetes/memdb.yaml
#
# Clients need tls.crt as their certificate authority. A cluster that runs without TLS keeps its own manifest, with the new image.
#
# Before you lower the StatefulSet's `replicas` to N, let the last pods hand over their data:
#
#   kubectl exec memdb-0 -- memdb shrink N --yes
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: memdb
  labels:
    app: memdb
    app.kubernetes.io/name: memdb
    app.kubernetes.io/instance: "memdb"
    app.kubernetes.io/component: node
spec:
  # A majority of the replicas of each key stays.
  maxUnavailable: 1
  selector:
    matchLabels: { app: memdb }
---
apiVersion: v1
kind: Service
metadata:
  name: memdb-manager
  labels:
    app: memdb-manager
    app.kubernetes.io/name: memdb
    app.kubernetes.io/instance: "memdb"
    app.kubernetes.io/component: manager
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: memdb-manager }
  ports:
    - { name: http, port: 8080 }
    - { name: grpc, port: 8081 }
---
apiVersion: v1
kind: Service
metadata:
  name: memdb
  labels:
    app: memdb
    app.kubernetes.io/name: memdb
    app.kubernetes.io/instance: "memdb"
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  # Nodes find each other before they serve.
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector: { app: memdb }
  ports:
    - { name: memdb, port: 10000 }
    - { name: http, port: 10100 }
---
apiVersion: v1
kind: Service
metadata:
  name: memdb-redis
  labels:
    app: memdb
    app.kubernetes.io/name: memdb
    app.kubernetes.io/instance: "memdb"
    app.kubernetes.io/component: node
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: memdb }
  ports:
    - { name: redis, port: 6379 }
    - { name: redis-cluster, port: 7000 }
---
apiVersion: v1
kind: Service
metadata:
  name: memdb-sentinel
  labels:
    app: memdb
    app.kubernetes.io/name: memdb
    app.kubernetes.io/instance: "memdb"
    app.kubernetes.io/component: node
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: memdb }
  ports:
    - { name: sentinel, port: 26379 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: memdb-manager
  labels:
    app: memdb-manager
    app.kubernetes.io/name: memdb
    app.kubernetes.io/instance: "memdb"
    app.kubernetes.io/component: manager
spec:
  replicas: 1
  selector:
    matchLabels: { app: memdb-manager }
  template:
    metadata:
      labels:
        app: memdb-manager
        app.kubernetes.io/component: manager
        app.kubernetes.io/instance: memdb
        app.kubernetes.io/name: memdb
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      volumes:
        - name: tmp
          emptyDir: {}
        - name: keys
          secret:
            secretName: "memdb-keys"
            items: [{ key: keys.toml, path: keys.toml }]
            defaultMode: 256 # 0400
        - name: tls
          secret:
            secretName: "memdb-tls"
            defaultMode: 256 # 0400
      terminationGracePeriodSeconds: 40
      containers:
        - name: manager
          image: "registry.example/memdb:0.10.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args: [manager]
          ports:
            - { name: http, containerPort: 8080 }
            - { name: grpc, containerPort: 8081 }
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: MEMDB_CLUSTER_SEEDS, value: "memdb-0.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-1.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-2.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-3.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-4.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-5.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-6.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-7.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-8.memdb.$(NAMESPACE).svc.cluster.local:10000" }
            - { name: MEMDB_CLUSTER_FOUNDERS, value: "3" }
            - { name: MEMDB_AUTH_KEYS_FILE, value: /etc/memdb-keys/keys.toml }
            - { name: MEMDB_TLS_CERT, value: /etc/memdb-tls/tls.crt }
            - { name: MEMDB_TLS_KEY, value: /etc/memdb-tls/tls.key }
            - { name: MEMDB_TLS_CA, value: /etc/memdb-tls/ca.crt }
            - { name: MEMDB_TLS_PLAIN, value: refused }
            - { name: MEMDB_MANAGER_LISTEN, value: "[::]:8080" }
            - { name: MEMDB_MANAGER_GRPC_LISTEN, value: "[::]:8081" }
            - { name: MEMDB_MANAGER_CERT_FILE, value: /etc/memdb-tls/tls.crt }
            - { name: MEMDB_MANAGER_KEY_FILE, value: /etc/memdb-tls/tls.key }
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec: { command: [sleep, "5"] }
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: keys, mountPath: /etc/memdb-keys, readOnly: true }
            - { name: tls, mountPath: /etc/memdb-tls, readOnly: true }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: memdb
  labels:
    app: memdb
    app.kubernetes.io/name: memdb
    app.kubernetes.io/instance: "memdb"
    app.kubernetes.io/component: node
spec:
  serviceName: memdb
  replicas: 3
  # The founders wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: memdb }
  template:
    metadata:
      labels:
        app: memdb
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: memdb
        app.kubernetes.io/name: memdb
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      volumes:
        - name: tmp
          emptyDir: {}
        - name: keys
          secret:
            secretName: "memdb-keys"
            items: [{ key: keys.toml, path: keys.toml }]
            defaultMode: 256 # 0400
        - name: tls
          secret:
            secretName: "memdb-tls"
            defaultMode: 256 # 0400
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: memdb }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: "topology.kubernetes.io/zone"
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: memdb }
      initContainers:
        # This runs once in each new pod, and not when the node's container restarts. So a pod that has left stays out
        # until it is scaled away, and joins as a new node when it is scaled up again.
        - name: clear-if-left
          image: "registry.example/memdb:0.10.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args: [server, --clear-if-left]
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
          volumeMounts:
            - { name: data, mountPath: /var/lib/memdb }
        # New pods join one at a time. Below cluster format 4, partitions that get two new replicas at once refuse
        # requests until the other nodes have resolved their names and connected to them.
        - name: wait-for-turn
          image: "registry.example/memdb:0.10.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          command:
            - node
            - -e
            - |
              const ordinal = Number(process.env.POD.split('-').at(-1));
              if (ordinal < 3 || fs.existsSync('/var/lib/memdb/identity.json')) process.exit(0);
              const url = `https://memdb-${ordinal - 1}.${process.env.DOMAIN}:10100/readyz`;
              process.on('SIGTERM', () => process.exit(1));
              setInterval(async () => {
                const answer = await fetch(url, { signal: AbortSignal.timeout(5000) }).catch((error) => error);
                if (answer.ok) process.exit(0);
                console.log(`waiting for ${url}: ${answer.status ?? answer.cause ?? answer}`);
              }, 2000);
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: DOMAIN, value: "memdb.$(NAMESPACE).svc.cluster.local" }
            - { name: NODE_EXTRA_CA_CERTS, value: /etc/memdb-tls/ca.crt }
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
          volumeMounts:
            - { name: data, mountPath: /var/lib/memdb, readOnly: true }
            - { name: tls, mountPath: /etc/memdb-tls, readOnly: true }
      containers:
        - name: memdb
          image: "registry.example/memdb:0.10.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args: [server]
          ports:
            - { name: memdb, containerPort: 10000 }
            - { name: http, containerPort: 10100 }
            - { name: redis, containerPort: 6379 }
            - { name: sentinel, containerPort: 26379 }
            - { name: redis-cluster, containerPort: 7000 }
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: MEMDB_CLUSTER_SEEDS, value: "memdb-0.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-1.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-2.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-3.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-4.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-5.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-6.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-7.memdb.$(NAMESPACE).svc.cluster.local:10000,memdb-8.memdb.$(NAMESPACE).svc.cluster.local:10000" }
            - { name: MEMDB_CLUSTER_FOUNDERS, value: "3" }
            - { name: MEMDB_AUTH_KEYS_FILE, value: /etc/memdb-keys/keys.toml }
            - { name: MEMDB_TLS_CERT, value: /etc/memdb-tls/tls.crt }
            - { name: MEMDB_TLS_KEY, value: /etc/memdb-tls/tls.key }
            - { name: MEMDB_TLS_CA, value: /etc/memdb-tls/ca.crt }
            - { name: MEMDB_TLS_PLAIN, value: refused }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: MEMDB_NODE_LISTEN, value: "[::]:10000" }
            - { name: MEMDB_NODE_ADVERTISE, value: "$(POD).memdb.$(NAMESPACE).svc.cluster.local:10000" }
            - { name: MEMDB_NODE_HTTP, value: "[::]:10100" }
            - { name: MEMDB_NODE_ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
            - { name: MEMDB_NODE_HOST, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: MEMDB_NODE_PROCESSES, value: "1" }
            - { name: MEMDB_REDIS_LISTEN, value: "[::]:6379" }
            - { name: MEMDB_REDIS_LOAD_BALANCER, value: "memdb-redis.$(NAMESPACE).svc.cluster.local:6379" }
            - { name: MEMDB_REDIS_SENTINEL_LISTEN, value: "[::]:26379" }
            - { name: MEMDB_REDIS_CLUSTER_LISTEN, value: "[::]:7000" }
            - { name: MEMDB_REDIS_CLUSTER_ADVERTISE, value: "memdb-redis.$(NAMESPACE).svc.cluster.local:7000" }
            # Two thirds of what the memory limit leaves beyond 384 MiB for each process.
            - { name: MEMDB_STORAGE_MAX_MEMORY, value: 1338MiB }
          # Reading the log takes as long as there is data.
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It also fails until a restarted node has caught up, which holds back the next pod of a rolling update.
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            initialDelaySeconds: 30
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec: { command: [sleep, "5"] }
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
          volumeMounts:
            - { name: data, mountPath: /var/lib/memdb }
            - { name: tmp, mountPath: /tmp }
            - { name: keys, mountPath: /etc/memdb-keys, readOnly: true }
            - { name: tls, mountPath: /etc/memdb-tls, readOnly: true }
  # The volume of a pod that is scaled away stays, so that a scale-down without a handover can be undone.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: "10Gi" } }
