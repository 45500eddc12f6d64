{{- /* This pod replaces outdated keepers and servers, each only while the others are ready. No failover needs it. */}}
{{- $name := include "zero.name" . }}{{ $own := list . "rollout" }}{{ $pods := list }}
{{- range $kind, $count := dict "keeper" 3 "db" .Values.database.replicas }}
{{- range until (int $count) }}{{ $pods = append $pods (printf "%s-%s-%d" $name $kind .) }}{{ end }}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "zero.metadata" $own | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "zero.metadata" $own | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $name }}-keeper, {{ $name }}-db]}
  - {apiGroups: [""], resources: [pods], verbs: [get], resourceNames: {{ toJson $pods }}}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
  {{- if include "zero.rendered" . }}
  - {apiGroups: [batch], resources: [jobs], verbs: [list, delete]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "zero.metadata" $own | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-rollout}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-rollout, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "zero.metadata" $own | nindent 2 }}
spec:
  replicas: 1
  revisionHistoryLimit: 0
  progressDeadlineSeconds: 86400
  selector:
    matchLabels: {{- include "zero.selector" $own | nindent 6 }}
  template:
    metadata: {{- include "zero.podMetadata" (list . "rollout" .Values.jobs dict) | nindent 6 }}
    spec:
      {{- include "zero.pod" (list . "rollout" .Values.jobs) | nindent 6 }}
      serviceAccountName: {{ $name }}-rollout
      containers:
        - name: rollout
          {{- include "zero.container" (list . .Values.jobs (include "zero.keeperImage" .)) | nindent 10 }}
          command: [/usr/bin/zeroctl, containers, rollout{{ if include "zero.rendered" . }}, --prune-jobs{{ end }}]
          env:
            - {name: ROLLOUT_NAME, value: {{ quote $name }}}
            - {name: ROLLOUT_STAMP, value: {{ include "zero.stamp" . | quote }}}
          {{- /* helm --wait ignores a StatefulSet with OnDelete, so it waits for this. */}}
          startupProbe:
            exec: {command: [/usr/bin/zeroctl, containers, rollout, --wait=50s]}
            periodSeconds: 1
            timeoutSeconds: 60
            failureThreshold: 100000
