{{/* Short enough for the longest names that are made from it, such as the label of a StatefulSet's revision. */}}
{{- define "memdb.name" -}}
{{- $ofRelease := ternary .Release.Name (printf "%s-memdb" .Release.Name) (contains "memdb" .Release.Name) -}}
{{- $name := .Values.fullnameOverride | default $ofRelease -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,48}[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q must be at most 50 small letters, digits and dashes, and begin with a letter: choose another release name, or set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The label `app` selects the pods of one component. Takes (list $ COMPONENT). */}}
{{- define "memdb.app" -}}
{{- $component := index . 1 -}}
{{- include "memdb.name" (first .) }}{{ if ne $component "node" }}-{{ $component }}{{ end -}}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "memdb.labels" -}}
app: {{ include "memdb.app" . }}
app.kubernetes.io/name: memdb
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{- define "memdb.keysSecret" -}}
{{- .Values.keys.existingSecret | default (printf "%s-keys" (include "memdb.name" .)) -}}
{{- end }}

{{- define "memdb.tlsSecret" -}}
{{- .Values.tls.existingSecret | default (printf "%s-tls" (include "memdb.name" .)) -}}
{{- end }}

{{- define "memdb.requireTlsChoice" -}}
{{- if not (kindIs "bool" .Values.tls.enabled) }}
{{- fail "tls.enabled must be stated: --set tls.enabled=true, or false to send data and passwords in the clear. A release that runs without TLS needs false" }}
{{- end }}
{{- end }}

{{/* The scheme of node.http, which has no TLS while plain connections are accepted. */}}
{{- define "memdb.nodeScheme" -}}
{{- include "memdb.requireTlsChoice" . -}}
{{- ternary "HTTPS" "HTTP" (and .Values.tls.enabled (eq .Values.tls.plain "refused")) -}}
{{- end }}

{{- define "memdb.managerScheme" -}}
{{- include "memdb.requireTlsChoice" . -}}
{{- ternary "HTTPS" "HTTP" .Values.tls.enabled -}}
{{- end }}

{{/* Not empty if the nodes answer as sentinels. */}}
{{- define "memdb.hasSentinel" -}}
{{- if and .Values.redis.enabled .Values.sentinel.enabled }}true{{ end -}}
{{- end }}

{{/* Not empty if the nodes take clients of Redis Cluster. Values that are reused from an earlier chart lack the entry. */}}
{{- define "memdb.hasRedisCluster" -}}
{{- if and .Values.redis.enabled (.Values.redisCluster | default dict).enabled }}true{{ end -}}
{{- end }}

{{/* Not empty if the chart is applied to a cluster in which most pods are not ready. */}}
{{- define "memdb.needsRepair" -}}
{{- if dig "enabled" true (.Values.repair | default dict) -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "memdb.name" .) -}}
{{- if le (mul 2 (dig "status" "readyReplicas" 0 .)) (dig "spec" "replicas" 0 . | int64) }}true{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Not empty if no two pods may share a machine. */}}
{{- define "memdb.needsOwnMachine" -}}
{{- if and (eq .Values.antiAffinity "required") (not .Values.trial) }}true{{ end -}}
{{- end }}

{{/* The resources of a node's containers. A trial reserves little, and keeps the limits. */}}
{{- define "memdb.resources" -}}
{{- $resources := .Values.resources | default dict | deepCopy -}}
{{- if .Values.trial }}{{ $_ := set $resources "requests" (dict "cpu" "100m" "memory" "224Mi") }}{{ end -}}
{{- toYaml $resources -}}
{{- end }}

{{/* The metadata of a pod. Takes (list $ COMPONENT). */}}
{{- define "memdb.podMetadata" -}}
{{- $values := (first .).Values -}}
labels:
  {{- merge (include "memdb.labels" . | fromYaml) $values.podLabels | toYaml | nindent 2 }}
{{- with $values.podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What all pods have in their spec. */}}
{{- define "memdb.podSpec" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ toYaml (dict $field .) }}
{{- end }}
{{- end }}
volumes:
  - name: tmp
    emptyDir: {}
  - name: keys
    secret:
      secretName: {{ include "memdb.keysSecret" . | quote }}
      items: [{ key: keys.toml, path: keys.toml }]
      defaultMode: 256 # 0400
  {{- if .Values.tls.enabled }}
  - name: tls
    secret:
      secretName: {{ include "memdb.tlsSecret" . | quote }}
      defaultMode: 256 # 0400
  {{- end }}
{{- end }}

{{/* What all containers have in their spec. */}}
{{- define "memdb.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* What all containers mount. The root is read-only, and restores and imports need temporary files. */}}
{{- define "memdb.mounts" -}}
- { name: tmp, mountPath: /tmp }
- { name: keys, mountPath: /etc/memdb-keys, readOnly: true }
{{- if .Values.tls.enabled }}
- { name: tls, mountPath: /etc/memdb-tls, readOnly: true }
{{- end }}
{{- end }}

{{/* A stopping pod serves on while the services stop leading to it. */}}
{{- define "memdb.lifecycle" -}}
lifecycle:
  preStop:
    exec: { command: [sleep, "5"] }
{{- end }}
