{{/* What all pods share. VALUES is a component's section of the values. */}}

{{/* (list ROOT COMPONENT VALUES ANNOTATIONS) */}}
{{- define "zero.podMetadata" -}}
{{- $ := first . }}{{ $component := index . 1 }}{{ $values := index . 2 }}{{ $annotations := last . -}}
{{- $port := get (dict "keeper" "7101" "proxy" "7201" "db" "7301") $component }}
{{- if and $port $.Values.prometheus.annotations }}
{{- $annotations = merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" $port) }}
{{- end -}}
labels: {{- merge (include "zero.selector" (list $ $component) | fromYaml) ($values.podLabels | default dict) | toYaml | nindent 2 }}
{{- with merge $annotations ($values.podAnnotations | default dict) }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* (list ROOT COMPONENT VALUES) */}}
{{- define "zero.pod" -}}
{{- $ := first . -}}
automountServiceAccountToken: {{ has (index . 1) (list "secrets" "rollout") }}
{{- /* A Service named zero would give every pod ZERO_* variables, which the programs read as settings. */}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
  {{- /* Otherwise each start would open every key file to the group. */}}
  fsGroupChangePolicy: OnRootMismatch
  {{- range $key, $id := $.Values.podSecurityContext }}
  {{- if $id }}
  {{ $key }}: {{ int64 $id }}
  {{- end }}
  {{- end }}
{{- with $.Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- range $key, $value := pick (last .) "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- include "zero.affinity" . }}
{{- end }}

{{/* (list ROOT COMPONENT VALUES). Adds the rule of spread, which is never strict for proxies, because their rollout needs a place for one more. */}}
{{- define "zero.affinity" -}}
{{- $component := index . 1 }}{{ $affinity := deepCopy ((last .).affinity | default dict) }}
{{- if has $component (list "keeper" "db" "proxy") }}
{{- $kind := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $rule := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "zero.selector" (slice . 0 2) | fromYaml)) }}
{{- if or (ne (first .).Values.spread "required") (eq $component "proxy") }}
{{- $kind = "preferredDuringSchedulingIgnoredDuringExecution" }}{{ $rule = dict "weight" 100 "podAffinityTerm" $rule }}
{{- end }}
{{- $anti := $affinity.podAntiAffinity | default dict }}
{{- $_ := set $affinity "podAntiAffinity" (set $anti $kind (append (get $anti $kind | default list) $rule)) }}
{{- end }}
{{- with $affinity }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Takes VALUES. As init containers that keep running, sidecars outlast the hand-over. They are restricted unless they say otherwise. */}}
{{- define "zero.sidecars" -}}
{{- range .sidecars }}
{{- $restricted := dict "allowPrivilegeEscalation" false "capabilities" (dict "drop" (list "ALL")) }}
- {{ merge (dict "restartPolicy" "Always" "securityContext" (.securityContext | default $restricted)) (omit . "securityContext") | toJson }}
{{- end }}
{{- end }}

{{/* (list ROOT COMPONENT) */}}
{{- define "zero.spread" -}}
{{- $own := dict "matchLabels" (include "zero.selector" . | fromYaml) | toJson -}}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector: {{ $own }}
    {{- if eq (last .) "proxy" }}
    matchLabelKeys: [pod-template-hash]
    {{- end }}
{{- end }}

{{/* (list ROOT VALUES IMAGE). An empty IMAGE is zero's own. */}}
{{- define "zero.container" -}}
image: {{ last . | default (include "zero.image" (first .)) | quote }}
imagePullPolicy: {{ (first .).Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with (index . 1).resources }}
resources: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Takes the path for readiness. Liveness is patient, because a restart never cures a busy node, and no failover waits for it. */}}
{{- define "zero.probes" -}}
startupProbe:
  httpGet: {path: /livez, port: http}
  periodSeconds: 1
  timeoutSeconds: 5
  failureThreshold: 600
livenessProbe:
  httpGet: {path: /livez, port: http}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: {{ . }}, port: http}
  periodSeconds: 1
  timeoutSeconds: 5
  failureThreshold: 3
{{- end }}

{{/* An argument, in which Kubernetes expands no $(NAME). */}}
{{- define "zero.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{/* Settings become flags, because a program refuses an unknown flag but ignores an unknown variable. */}}
{{- define "zero.flags" -}}
{{- range $flag, $value := . }}
- {{ include "zero.literal" (printf "--%s=%v" $flag $value) }}
{{- end }}
{{- end }}

{{/* Some files of the fleet's Secret, with the mode 0440: (list ROOT FILE...) */}}
{{- define "zero.fleetVolume" -}}
- name: fleet
  secret:
    secretName: {{ include "zero.name" (first .) }}-fleet
    defaultMode: 288
    items:
      {{- range rest . }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}

{{/* The start of a StatefulSet, after its headless Service: (list ROOT COMPONENT VALUES PORT) */}}
{{- define "zero.statefulSet" -}}
{{- $name := include "zero.name" (first .) }}{{ $own := slice . 0 2 }}{{ $storage := (index . 2).storage -}}
apiVersion: v1
kind: Service
metadata: {{- include "zero.metadata" $own | nindent 2 }}
spec:
  clusterIP: None
  {{- /* The pods become ready only after they have found each other. */}}
  publishNotReadyAddresses: true
  selector: {{- include "zero.selector" $own | nindent 4 }}
  ports:
    - {name: tcp, port: {{ last . }}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "zero.metadata" $own | nindent 2 }}
  annotations:
    zero-storage: {{ toJson $storage | quote }}
    zero-stamp: {{ include "zero.stamp" (first .) | quote }}
spec:
  serviceName: {{ $name }}-{{ last $own }}
  {{- /* No pod is ready alone, so all start at once. */}}
  podManagementPolicy: Parallel
  {{- /* rollout.yaml replaces the pods. null removes what Kubernetes has added under an earlier chart. */}}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  minReadySeconds: {{ int (first .).Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{- include "zero.selector" $own | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          zero-fleet: {{ quote $name }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $storage.size }}}
{{- end }}

{{/* The start of a Job's spec. zeroctl's exit codes 3 and 64 mean wrong input, which a second pod would have too. */}}
{{- define "zero.job" -}}
{{- $application := (first .).Values.application }}
{{- if include "zero.rendered" (first .) -}}
ttlSecondsAfterFinished: 120
{{ end -}}
podFailurePolicy:
  rules:
    - action: Ignore
      onPodConditions: [{type: DisruptionTarget, status: "True"}]
    - action: FailJob
      onExitCodes: {operator: In, values: [3, 64]}
template:
  metadata: {{- include "zero.podMetadata" (concat . (list (first .).Values.jobs (dict "zero-username" $application.username "zero-database" $application.database))) | nindent 4 }}
  spec:
    restartPolicy: Never
    {{- include "zero.pod" (append . (first .).Values.jobs) | nindent 4 }}
{{- end }}
