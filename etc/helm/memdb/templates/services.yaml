{{- $name := include "memdb.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "memdb.labels" (list . "node") | nindent 4 }}
spec:
  clusterIP: None
  # Nodes find each other before they serve.
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector: { app: {{ $name }} }
  ports:
    - { name: memdb, port: 10000 }
    - { name: http, port: 10100 }
{{- if .Values.redis.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-redis
  labels:
    {{- include "memdb.labels" (list . "node") | nindent 4 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: {{ $name }} }
  ports:
    - { name: redis, port: 6379 }
    {{- if include "memdb.hasRedisCluster" . }}
    - { name: redis-cluster, port: 7000 }
    {{- end }}
{{- end }}
{{- if include "memdb.hasSentinel" . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-sentinel
  labels:
    {{- include "memdb.labels" (list . "node") | nindent 4 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: {{ $name }} }
  ports:
    - { name: sentinel, port: 26379 }
{{- end }}
