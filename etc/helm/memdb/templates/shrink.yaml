{{- /*
Hands the data over before Helm lowers the number of pods. If it fails, so does the upgrade, and no pod is deleted.
An upgrade that does not shrink skips it, so that it can repair a cluster that is down. A rollback runs the hooks that
were rendered earlier, when nobody knew whether it would shrink.

`helm template` prints hooks like any other object, and `kubectl apply` would run this one at once. There `lookup` finds
nothing, whereas a cluster answers even an empty list with a document.
*/ -}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "memdb.name" .) -}}
{{- $shrinks := gt (dig "spec" "replicas" 0 $running | int) (int .Values.replicas) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "memdb.app" (list . "shrink") }}
  labels:
    {{- include "memdb.labels" (list . "shrink") | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $shrinks | ternary "pre-upgrade,pre-rollback" "pre-rollback" }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- include "memdb.podMetadata" (list . "shrink") | nindent 6 }}
    spec:
      {{- include "memdb.podSpec" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: shrink
          {{- include "memdb.container" . | nindent 10 }}
          args: [shrink, "{{ .Values.replicas }}", --yes, --timeout, 15s]
          env:
            {{- include "memdb.clusterEnvironment" . | nindent 12 }}
          resources:
            {{- toYaml .Values.manager.resources | nindent 12 }}
          volumeMounts:
            {{- include "memdb.mounts" . | nindent 12 }}
{{- end }}
