{{/* The spec of a pod that reaches the target of backups. It ends with its volumes. */}}
{{- define "memdb.backupPodSpec" -}}
{{- $backup := .Values.backup | default dict -}}
restartPolicy: Never
{{- with $backup.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{ include "memdb.podSpec" . }}
  {{- with $backup.existingClaim }}
  - name: backup
    persistentVolumeClaim: { claimName: {{ quote . }} }
  {{- end }}
  {{- with $backup.caSecret }}
  - name: store-ca
    secret:
      secretName: {{ quote . }}
      items: [{ key: ca.crt, path: ca.crt }]
  {{- end }}
{{- end }}

{{/* The container of such a pod. It ends with its mounts. */}}
{{- define "memdb.backupContainer" -}}
{{- $backup := .Values.backup | default dict -}}
{{ include "memdb.container" . }}
env:
  {{- include "memdb.clusterEnvironment" . | nindent 2 }}
  {{- if $backup.caSecret }}
  - { name: AWS_CA_BUNDLE, value: /etc/memdb-store/ca.crt }
  {{- end }}
  {{- range $name, $value := $backup.env }}
  - { name: {{ quote $name }}, value: {{ quote $value }} }
  {{- end }}
{{- with $backup.existingSecret }}
envFrom:
  - secretRef: { name: {{ quote . }} }
{{- end }}
{{- with $backup.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
volumeMounts:
  {{- include "memdb.mounts" . | nindent 2 }}
  {{- if $backup.existingClaim }}
  - { name: backup, mountPath: /backup }
  {{- end }}
  {{- if $backup.caSecret }}
  - { name: store-ca, mountPath: /etc/memdb-store, readOnly: true }
  {{- end }}
{{- end }}
