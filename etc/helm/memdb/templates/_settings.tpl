{{/* The domain of the pods, in which a container puts in its own namespace. */}}
{{- define "memdb.podDomain" -}}
{{ include "memdb.name" . }}.$(NAMESPACE).svc.{{ .Values.clusterDomain }}
{{- end }}

{{/*
The settings that lead to the cluster. With three pods or more they stay the same, so scaling restarts no pod. The seeds also
name pods that may not exist, so that founders which have lost their volumes find the survivors.
*/}}
{{- define "memdb.clusterEnvironment" -}}
{{- $seeds := list -}}
{{- $founders := min 3 .Values.replicas | int -}}
{{- range until (eq $founders 3 | ternary 9 $founders) -}}
{{- $seeds = append $seeds (printf "%s-%d.%s:10000" (include "memdb.name" $) . (include "memdb.podDomain" $)) -}}
{{- end -}}
- { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
- { name: MEMDB_CLUSTER_SEEDS, value: {{ join "," $seeds | quote }} }
- { name: MEMDB_CLUSTER_FOUNDERS, value: "{{ $founders }}" }
- { name: MEMDB_AUTH_KEYS_FILE, value: /etc/memdb-keys/keys.toml }
{{- if .Values.tls.enabled }}
- { name: MEMDB_TLS_CERT, value: /etc/memdb-tls/tls.crt }
- { name: MEMDB_TLS_KEY, value: /etc/memdb-tls/tls.key }
- { name: MEMDB_TLS_CA, value: /etc/memdb-tls/ca.crt }
- { name: MEMDB_TLS_PLAIN, value: {{ .Values.tls.plain }} }
{{- else }}
- { name: MEMDB_TLS_PLAIN, value: accepted }
{{- end }}
{{- end }}

{{/* The value `config`, as environment variables. */}}
{{- define "memdb.configEnvironment" -}}
{{- $owned := list "node.data_dir" "node.listen" "node.advertise" "node.http" "node.zone" "node.host" "node.processes" "cluster.seeds" "cluster.founders" "auth.keys_file" "storage.encryption_key_file" "tls.cert" "tls.key" "tls.ca" "tls.plain" "redis.listen" "redis.sentinel_listen" "redis.cluster_listen" "manager.listen" "manager.grpc_listen" "manager.cert_file" "manager.key_file" "manager.plain" -}}
{{- range $section, $settings := .Values.config }}
{{- range $key, $value := $settings }}
{{- $name := printf "%s.%s" $section $key }}
{{- if has $name $owned }}
{{- fail (printf "config.%s: the chart sets this itself, from its other values; remove it" $name) }}
{{- end }}
{{- if and (eq $name "storage.durability") (eq (toString $value) "none") }}
{{- fail "config.storage.durability: with \"none\" a pod that has left would join again at once, so shrinking would not be safe; use \"interval\"" }}
{{- end }}
{{- /* JSON writes a large number with all its digits. */}}
{{- $text := kindIs "slice" $value | ternary (join "," $value) (kindIs "string" $value | ternary $value (toJson $value)) }}
- { name: {{ printf "MEMDB_%s_%s" $section $key | upper | quote }}, value: {{ replace "$" "$$" $text | quote }} }
{{- end }}
{{- end }}
{{- end }}

{{/* storage.max_memory for the memory limit. Under load a server needs the lesser of two amounts:
1.5 times as much and 384 MiB for each process, or 1.1 times as much and 576 MiB for each process. */}}
{{- define "memdb.maxMemory" -}}
{{- $limit := dig "limits" "memory" "" (.Values.resources | default dict) -}}
{{- $limit = kindIs "string" $limit | ternary $limit (toJson $limit) -}}
{{- if not (regexMatch "^[0-9]+(\\.[0-9]+)?([kMGT]|[KMGT]i)?$" $limit) -}}
{{- fail (printf "resources.limits.memory is %q: set it to a size such as 2Gi, or set config.storage.max_memory" $limit) -}}
{{- end -}}
{{- $units := dict "" 1 "k" 1000 "M" 1000000 "G" 1000000000 "T" 1000000000000 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $limitMiB := divf (mulf (regexFind "^[0-9.]+" $limit) (get $units (regexFind "[A-Za-z]*$" $limit))) 1048576 -}}
{{- $fitsMiB := divf (subf $limitMiB (mul 384 .Values.processes)) 1.5 | floor | int64 -}}
{{- $fitsMiB = divf (mulf 10 (subf $limitMiB (mul 576 .Values.processes))) 11 | floor | int64 | max $fitsMiB -}}
{{- if lt (int64 $limitMiB) (mul 224 .Values.processes) -}}
{{- fail (printf "resources.limits.memory is %s: raise it to %dMi or more" $limit (mul 480 .Values.processes)) -}}
{{- end -}}
{{ min (max $fitsMiB (mul 64 .Values.processes)) (mul 16384 .Values.processes) }}MiB
{{- end }}
