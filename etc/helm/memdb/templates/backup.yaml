{{- $backup := .Values.backup | default dict -}}
{{- if $backup.target -}}
{{- $isBucket := hasPrefix "s3://" $backup.target -}}
{{- if not (or $isBucket (and $backup.existingClaim (regexMatch "^/backup(/|$)" $backup.target))) -}}
{{- fail "backup.target must be s3://BUCKET/PREFIX, or a directory in /backup, where backup.existingClaim is mounted" -}}
{{- end -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- /* The name of a CronJob has at most 52 characters. */}}
  name: {{ include "memdb.name" . | trunc 45 | trimSuffix "-" }}-backup
  labels:
    {{- include "memdb.labels" (list . "backup") | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | default "0 * * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # Exit code 4 says that the cluster cannot be reached, as after a power cut. Such a run is repeated until the deadline.
      podFailurePolicy:
        rules:
          - { action: Ignore, onExitCodes: { operator: In, values: [4] } }
      activeDeadlineSeconds: {{ $backup.deadlineSeconds | default 10800 | int64 }}
      template:
        metadata:
          {{- include "memdb.podMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "memdb.backupPodSpec" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "memdb.backupContainer" . | nindent 14 }}
              args:
                - backup
                - {{ print "--to=" $backup.target | quote }}
                {{- with $backup.keep }}
                - {{ print "--keep=" (kindIs "string" . | ternary . (int64 .)) | quote }}
                {{- end }}
                {{- range $backup.encryptTo }}
                - {{ print "--encrypt-to=" . | quote }}
                {{- end }}
                {{- if $backup.unencrypted }}
                - --unencrypted
                {{- end }}
                {{- if $backup.instanceMetadata }}
                - --instance-metadata
                {{- end }}
{{- end }}
