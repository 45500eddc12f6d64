{{- /* A Job creates the Secrets, so that Helm neither stores nor deletes them. Its rights end with the hook. */}}
{{- define "zero.secretsHook" -}}
{{ include "zero.metadata" (list (first .) "secrets") }}
{{ include "zero.secretsOrder" . }}
{{- end }}
{{- define "zero.secretsOrder" -}}
annotations:
  argocd.argoproj.io/hook: PreSync
  argocd.argoproj.io/sync-wave: {{ last . | quote }}
  argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- $name := include "zero.name" . }}{{ $earlierChart := false }}
{{- range list "-keeper" "-db" }}
{{- if lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $name .) | dig "spec" "updateStrategy" "rollingUpdate" "" }}{{ $earlierChart = true }}{{ end }}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "zero.secretsHook" (list . -3) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "zero.secretsHook" (list . -3) | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: [{{ $name }}-fleet, {{ $name }}-app]}
  {{- /* Kubernetes cannot limit these two verbs by name. */}}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list]}
  {{- if $earlierChart }}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [patch], resourceNames: [{{ $name }}-keeper, {{ $name }}-db]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "zero.secretsHook" (list . -2) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-secrets}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-secrets, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-secrets{{ if include "zero.rendered" . }}-{{ include "zero.stamp" . }}{{ end }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "zero.labels" (list . "secrets") | nindent 4 }}
  {{- include "zero.secretsOrder" (list . -1) | nindent 2 }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 3
  {{- include "zero.job" (list . "secrets") | nindent 2 }}
      serviceAccountName: {{ $name }}-secrets
      containers:
        - name: secrets
          {{- include "zero.container" (list . .Values.jobs "") | nindent 10 }}
          command:
            - /usr/bin/zeroctl
            - containers
            - secrets
            - --kubernetes={{ $name }}
            - --flavor={{ .Values.database.flavor }}
            - --host={{ $name }}.{{ .Release.Namespace }}.svc
            - --user={{ .Values.application.username }}
            - --database={{ .Values.application.database }}
            {{- if .Values.application.existingSecret }}
            - --only-fleet
            {{- end }}
        {{- if $earlierChart }}
        - name: prepare
          {{- include "zero.container" (list . .Values.jobs (include "zero.keeperImage" .)) | nindent 10 }}
          command: [/usr/bin/zeroctl, containers, rollout, --prepare]
          env: [{name: ROLLOUT_NAME, value: {{ quote $name }}}]
        {{- end }}
