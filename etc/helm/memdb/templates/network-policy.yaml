{{- /* A rule with an empty `from` would admit everybody, so a rule without peers is left out. */ -}}
{{- if .Values.networkPolicy.enabled -}}
{{- $name := include "memdb.name" . -}}
{{- $policy := .Values.networkPolicy -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "memdb.labels" (list . "node") | nindent 4 }}
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    # Each process of a pod has a port of its own. At 10100, a new pod asks whether the one before it has joined, and a repair whether any pod serves.
    - ports: [{ port: 10000, endPort: 10100 }]
      from:
        - podSelector:
            matchExpressions:
              - { key: app, operator: In, values: [{{ $name }}, {{ $name }}-manager, {{ $name }}-shrink, {{ $name }}-backup, {{ $name }}-repair] }
    {{- with $policy.clients }}
    - ports:
        - { port: 10000, endPort: 10099 }
        {{- if $.Values.redis.enabled }}
        - { port: 6379 }
        {{- end }}
        {{- if include "memdb.hasSentinel" $ }}
        - { port: 26379 }
        {{- end }}
        {{- if include "memdb.hasRedisCluster" $ }}
        - { port: 7000 }
        {{- end }}
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with $policy.monitoring }}
    - ports: [{ port: 10100 }]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- if .Values.manager.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-manager
  labels:
    {{- include "memdb.labels" (list . "manager") | nindent 4 }}
spec:
  podSelector:
    matchLabels: { app: {{ $name }}-manager }
  policyTypes: [Ingress]
  ingress:
    {{- with $policy.clients }}
    - ports: [{ port: 8080 }, { port: 8081 }]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with $policy.monitoring }}
    - ports: [{ port: 8080 }]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
{{- end }}
