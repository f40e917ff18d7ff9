{{- /*
These secrets are hooks, and are rendered only while they are missing. So Helm makes each once, and no upgrade,
rollback or uninstallation changes it: the keys belong to the volumes, which stay too.
*/ -}}
{{- define "memdb.secretMetadata" -}}
labels:
  {{- include "memdb.labels" (list . "node") | nindent 2 }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-weight: "-1"
{{- end }}

{{- $keysSecret := include "memdb.keysSecret" . }}
{{- if not (or .Values.keys.existingSecret (lookup "v1" "Secret" .Release.Namespace $keysSecret)) }}
{{- $secrets := dict }}
{{- range list "node" "client" "admin" "apps" }}
{{- $_ := set $secrets . (randBytes 32 | sha256sum) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $keysSecret }}
  {{- include "memdb.secretMetadata" . | nindent 2 }}
stringData:
  client-key: client:{{ $secrets.client }}
  admin-key: admin:{{ $secrets.admin }}
  keys.toml: |
    {{- range $role, $secret := $secrets }}
    [[key]]
    id = "{{ $role }}"
    role = "{{ $role }}"
    secret = "{{ $secret }}"
    {{- end }}
{{- end }}

{{- $tlsSecret := include "memdb.tlsSecret" . }}
{{- if and .Values.tls.enabled (not (or .Values.tls.existingSecret (lookup "v1" "Secret" .Release.Namespace $tlsSecret))) }}
{{- $name := include "memdb.name" . }}
{{- $domain := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain }}
{{- $hosts := list "localhost" (printf "*.%s.%s" $name $domain) }}
{{- range list $name (print $name "-redis") (print $name "-sentinel") (print $name "-manager") }}
{{- $hosts = concat $hosts (list . (printf "%s.%s" . $.Release.Namespace) (printf "%s.%s.svc" . $.Release.Namespace) (printf "%s.%s" . $domain)) }}
{{- end }}
{{- $authority := genCA (print $name " authority") 3650 }}
{{- $certificate := genSignedCert $name (list "127.0.0.1") $hosts 3650 $authority }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $tlsSecret }}
  {{- include "memdb.secretMetadata" . | nindent 2 }}
data:
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
{{- end }}
