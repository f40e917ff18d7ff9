{{- $name := include "memdb.name" . }}
{{- if .Values.monitoring.podMonitor }}
{{- range $component := list "node" (ternary "manager" "" .Values.manager.enabled) | compact }}
{{- $isNode := eq $component "node" }}
{{- $app := include "memdb.app" (list $ $component) }}
{{- $scheme := include (ternary "memdb.nodeScheme" "memdb.managerScheme" $isNode) $ | lower }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $app }}
  labels:
    {{- merge (dict) $.Values.monitoring.labels (include "memdb.labels" (list $ $component) | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: { app: {{ $app }} }
  podMetricsEndpoints:
    - port: http
      path: /metrics
      scheme: {{ $scheme }}
      {{- if eq $scheme "https" }}
      tlsConfig:
        serverName: {{ $app }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
        ca:
          secret: { name: {{ include "memdb.tlsSecret" $ | quote }}, key: ca.crt }
      {{- end }}
      # The alert rules and the Grafana dashboard expect these labels.
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ ternary "memdb" "memdb-manager" $isNode }} }
        - { action: replace, targetLabel: cluster, replacement: {{ $.Release.Namespace }}/{{ $name }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- end }}
{{- if .Values.monitoring.alertRules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- merge (dict) .Values.monitoring.labels (include "memdb.labels" (list . "node") | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- .Files.Get "files/memdb-alerts.yml" | trim | nindent 2 }}
{{- end }}
