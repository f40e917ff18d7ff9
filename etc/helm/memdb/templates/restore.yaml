{{- $restore := .Values.restore | default dict -}}
{{- if $restore.enabled -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "memdb.app" (list . "restore") }}
  {{- /* Network policies treat it as they treat a backup. */}}
  {{- include "memdb.podMetadata" (list . "backup") | nindent 2 }}
spec:
  terminationGracePeriodSeconds: 1
  {{- include "memdb.backupPodSpec" . | nindent 2 }}
    {{- with $restore.identitySecret }}
    - name: identity
      secret:
        secretName: {{ quote . }}
        defaultMode: 256 # 0400
    {{- end }}
  containers:
    - name: restore
      command: [sleep, infinity]
      {{- include "memdb.backupContainer" . | nindent 6 }}
        {{- if $restore.identitySecret }}
        - { name: identity, mountPath: /etc/memdb-identity, readOnly: true }
        {{- end }}
{{- end }}
