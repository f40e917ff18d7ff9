{{- $name := include "memdb.name" . -}}
{{- $scheme := include "memdb.nodeScheme" . -}}
{{- /* The values that --reuse-values takes from an earlier chart lack this section. */ -}}
{{- $encryptionSecret := (.Values.encryption | default dict).existingSecret -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "memdb.labels" (list . "node") | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # The founders wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      {{- include "memdb.podMetadata" (list . "node") | nindent 6 }}
    spec:
      {{- include "memdb.podSpec" . | nindent 6 }}
        {{- with $encryptionSecret }}
        - name: encryption
          secret:
            secretName: {{ quote . }}
            items: [{ key: encryption.key, path: encryption.key }]
            defaultMode: 256 # 0400
        {{- end }}
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          {{- if include "memdb.needsOwnMachine" . }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: {{ $name }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: {{ $name }} }
          {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ .Values.zones.label | quote }}
          whenUnsatisfiable: {{ eq .Values.zones.spread "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: { app: {{ $name }} }
      initContainers:
        # This runs once in each new pod, and not when the node's container restarts. So a pod that has left stays out
        # until it is scaled away, and joins as a new node when it is scaled up again.
        - name: clear-if-left
          {{- include "memdb.container" . | nindent 10 }}
          args: [server, --clear-if-left]
          resources:
            {{- include "memdb.resources" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/memdb }
        # New pods join one at a time. Below cluster format 4, partitions that get two new replicas at once refuse
        # requests until the other nodes have resolved their names and connected to them.
        - name: wait-for-turn
          {{- include "memdb.container" . | nindent 10 }}
          command:
            - node
            - -e
            - |
              const ordinal = Number(process.env.POD.split('-').at(-1));
              if (ordinal < 3 || fs.existsSync('/var/lib/memdb/identity.json')) process.exit(0);
              const url = `{{ lower $scheme }}://{{ $name }}-${ordinal - 1}.${process.env.DOMAIN}:10100/readyz`;
              process.on('SIGTERM', () => process.exit(1));
              setInterval(async () => {
                const answer = await fetch(url, { signal: AbortSignal.timeout(5000) }).catch((error) => error);
                if (answer.ok) process.exit(0);
                console.log(`waiting for ${url}: ${answer.status ?? answer.cause ?? answer}`);
              }, 2000);
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: DOMAIN, value: "{{ include "memdb.podDomain" . }}" }
            {{- if .Values.tls.enabled }}
            - { name: NODE_EXTRA_CA_CERTS, value: /etc/memdb-tls/ca.crt }
            {{- end }}
          resources:
            {{- include "memdb.resources" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/memdb, readOnly: true }
            {{- if .Values.tls.enabled }}
            - { name: tls, mountPath: /etc/memdb-tls, readOnly: true }
            {{- end }}
      containers:
        - name: memdb
          {{- include "memdb.container" . | nindent 10 }}
          args: [server]
          ports:
            - { name: memdb, containerPort: 10000 }
            - { name: http, containerPort: 10100 }
            {{- if .Values.redis.enabled }}
            - { name: redis, containerPort: 6379 }
            {{- end }}
            {{- if include "memdb.hasSentinel" . }}
            - { name: sentinel, containerPort: 26379 }
            {{- end }}
            {{- if include "memdb.hasRedisCluster" . }}
            - { name: redis-cluster, containerPort: 7000 }
            {{- end }}
          env:
            {{- include "memdb.clusterEnvironment" . | nindent 12 }}
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: MEMDB_NODE_LISTEN, value: "[::]:10000" }
            - { name: MEMDB_NODE_ADVERTISE, value: "$(POD).{{ include "memdb.podDomain" . }}:10000" }
            - { name: MEMDB_NODE_HTTP, value: "[::]:10100" }
            - { name: MEMDB_NODE_ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ .Values.zones.label }}']" } } }
            {{- /* A node keeps the host that it joined with, but pods move. A pod that shares no machine is its own host. */}}
            - { name: MEMDB_NODE_HOST, valueFrom: { fieldRef: { fieldPath: {{ include "memdb.needsOwnMachine" . | empty | ternary "spec.nodeName" "metadata.name" }} } } }
            - { name: MEMDB_NODE_PROCESSES, value: "{{ .Values.processes }}" }
            {{- if .Values.redis.enabled }}
            - { name: MEMDB_REDIS_LISTEN, value: "[::]:6379" }
            {{- if not (hasKey (.Values.config.redis | default dict) "load_balancer") }}
            - { name: MEMDB_REDIS_LOAD_BALANCER, value: "{{ $name }}-redis.$(NAMESPACE).svc.{{ .Values.clusterDomain }}:6379" }
            {{- end }}
            {{- end }}
            {{- if include "memdb.hasSentinel" . }}
            - { name: MEMDB_REDIS_SENTINEL_LISTEN, value: "[::]:26379" }
            {{- end }}
            {{- if include "memdb.hasRedisCluster" . }}
            - { name: MEMDB_REDIS_CLUSTER_LISTEN, value: "[::]:7000" }
            {{- if not (hasKey (.Values.config.redis | default dict) "cluster_advertise") }}
            - { name: MEMDB_REDIS_CLUSTER_ADVERTISE, value: "{{ include "memdb.name" . }}-redis.$(NAMESPACE).svc.{{ .Values.clusterDomain }}:7000" }
            {{- end }}
            {{- end }}
            {{- if not (hasKey (.Values.config.storage | default dict) "max_memory") }}
            # Two thirds of what the memory limit leaves beyond 384 MiB for each process.
            - { name: MEMDB_STORAGE_MAX_MEMORY, value: {{ include "memdb.maxMemory" . }} }
            {{- end }}
            {{- if $encryptionSecret }}
            - { name: MEMDB_STORAGE_ENCRYPTION_KEY_FILE, value: /etc/memdb-encryption/encryption.key }
            {{- end }}
            {{- with include "memdb.configEnvironment" . | trim }}
            {{- nindent 12 . }}
            {{- end }}
          # Reading the log takes as long as there is data.
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It also fails until a restarted node has caught up, which holds back the next pod of a rolling update.
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: {{ $scheme }} }
            initialDelaySeconds: {{ .Values.readinessDelaySeconds }}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- include "memdb.lifecycle" . | nindent 10 }}
          resources:
            {{- include "memdb.resources" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/memdb }
            {{- include "memdb.mounts" . | nindent 12 }}
            {{- if $encryptionSecret }}
            - { name: encryption, mountPath: /etc/memdb-encryption, readOnly: true }
            {{- end }}
  # The volume of a pod that is scaled away stays, so that a scale-down without a handover can be undone.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.persistence.size | quote }} } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels:
    {{- include "memdb.labels" (list . "node") | nindent 4 }}
spec:
  # A majority of the replicas of each key stays.
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ $name }} }
