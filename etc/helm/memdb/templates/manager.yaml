{{- if .Values.manager.enabled -}}
{{- $name := include "memdb.app" (list . "manager") -}}
{{- $scheme := include "memdb.managerScheme" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "memdb.labels" (list . "manager") | nindent 4 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: {{ $name }} }
  ports:
    - { name: http, port: 8080 }
    - { name: grpc, port: 8081 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "memdb.labels" (list . "manager") | nindent 4 }}
spec:
  replicas: {{ .Values.manager.replicas }}
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      {{- include "memdb.podMetadata" (list . "manager") | nindent 6 }}
    spec:
      {{- include "memdb.podSpec" . | nindent 6 }}
      terminationGracePeriodSeconds: 40
      containers:
        - name: manager
          {{- include "memdb.container" . | nindent 10 }}
          args: [manager]
          ports:
            - { name: http, containerPort: 8080 }
            - { name: grpc, containerPort: 8081 }
          env:
            {{- include "memdb.clusterEnvironment" . | nindent 12 }}
            - { name: MEMDB_MANAGER_LISTEN, value: "[::]:8080" }
            - { name: MEMDB_MANAGER_GRPC_LISTEN, value: "[::]:8081" }
            {{- if .Values.tls.enabled }}
            - { name: MEMDB_MANAGER_CERT_FILE, value: /etc/memdb-tls/tls.crt }
            - { name: MEMDB_MANAGER_KEY_FILE, value: /etc/memdb-tls/tls.key }
            {{- else if not (regexMatch "^v?0\\.[0-8]\\." (toString .Values.image.tag)) }}
            - { name: MEMDB_MANAGER_PLAIN, value: accepted }
            {{- end }}
            {{- with include "memdb.configEnvironment" . | trim }}
            {{- nindent 12 . }}
            {{- end }}
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          {{- include "memdb.lifecycle" . | nindent 10 }}
          resources:
            {{- toYaml .Values.manager.resources | nindent 12 }}
          volumeMounts:
            {{- include "memdb.mounts" . | nindent 12 }}
{{- end }}
