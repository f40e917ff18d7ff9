{{- /*
A StatefulSet replaces the next pod only when the last one is ready, and a pod is ready only with a majority. So the upgrade
of a cluster that is down would stop at its first pod. Only such an upgrade gets this job and its rights, and the next
upgrade removes them. It is no hook, since with `--wait` Helm runs hooks only when the pods are ready.
*/ -}}
{{- if include "memdb.needsRepair" . -}}
{{- $name := include "memdb.name" . -}}
{{- $app := include "memdb.app" (list . "repair") -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $app }}
  labels:
    {{- include "memdb.labels" (list . "repair") | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $app }}
  labels:
    {{- include "memdb.labels" (list . "repair") | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until (int .Values.replicas) }}
      - {{ $name }}-{{ . }}
      {{- end }}
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $app }}
  labels:
    {{- include "memdb.labels" (list . "repair") | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $app }} }
subjects:
  - { kind: ServiceAccount, name: {{ $app }}, namespace: {{ quote .Release.Namespace }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  # A job runs once, so each revision has its own.
  name: {{ $app }}-{{ .Release.Revision }}
  labels:
    {{- include "memdb.labels" (list . "repair") | nindent 4 }}
spec:
  template:
    metadata:
      {{- include "memdb.podMetadata" (list . "repair") | nindent 6 }}
    spec:
      serviceAccountName: {{ $app }}
      restartPolicy: Never
      {{- include "memdb.podSpec" . | nindent 6 }}
        - name: account
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
      containers:
        - name: repair
          {{- include "memdb.container" . | nindent 10 }}
          command:
            - node
            - --input-type=module
            - --eval
            - |
              {{- .Files.Get "files/repair.mjs" | trim | nindent 14 }}
          env:
            - { name: NAMESPACE, value: {{ quote .Release.Namespace }} }
            - { name: STATEFUL_SET, value: {{ $name }} }
            - { name: ACCOUNT_FOLDER, value: /etc/memdb-account }
          # Small, since the pods that it replaces may have filled the machines.
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 256Mi }
          volumeMounts:
            - { name: account, mountPath: /etc/memdb-account, readOnly: true }
{{- end }}
