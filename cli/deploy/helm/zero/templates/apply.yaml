{{- /* (list ROOT COMPONENT), which is apply or shrink. */}}
{{- define "zero.applySpec" -}}
{{- $ := first . }}{{ $name := include "zero.name" $ }}{{ $shrink := eq (last .) "shrink" -}}
{{- $backup := ternary (dict "s3" dict) $.Values.backup $shrink -}}
backoffLimit: {{ ternary 0 6 $shrink }}
{{ include "zero.job" . }}
    containers:
      - name: {{ last . }}
        {{- include "zero.container" (list $ $.Values.jobs "") | nindent 8 }}
        command:
          - /usr/bin/zeroctl
          - containers
          - apply
          - --dir=/etc/zero
          - --keepers={{ include "zero.keepers" $ }}
          - --servers={{ include "zero.addresses" (list (print $name "-db") $.Values.database.replicas 3306) }}
          {{- if $shrink }}
          - --only-shrink
          - --wait=4m
          {{- else }}
          {{- if include "zero.source" $ }}
          - --restored
          - --wait=24h
          {{- end }}
          - --replay={{ and $.Values.application.replay (gt (int $.Values.database.replicas) 1) }}
          {{- range $setting, $value := $.Values.database.serverSettings }}
          - {{ include "zero.literal" (printf "--set=%s=%s" $setting (ternary $value (toJson $value) (kindIs "string" $value))) }}
          {{- end }}
          {{- if kindIs "bool" $.Values.database.encrypt }}
          - --encrypt={{ $.Values.database.encrypt }}
          {{- end }}
          {{- if kindIs "bool" $.Values.database.writeAlone }}
          - --write-alone={{ $.Values.database.writeAlone }}
          {{- end }}
          {{- end }}
          {{- $own := dict "storage" (or (and $backup.claim "/backups") $backup.s3.url) "s3-endpoint" $backup.s3.endpoint "s3-region" $backup.s3.region "key-file" (and $backup.keySecret "/etc/zero/backup/backup.key") }}
          {{- range $flag, $value := $own }}
          {{- if $value }}
          - {{ include "zero.literal" (printf "--backup=%s=%s" $flag $value) }}
          {{- end }}
          {{- end }}
          {{- range $flag, $value := $backup.settings }}
          - {{ include "zero.literal" (printf "--backup=%s=%v" $flag $value) }}
          {{- end }}
        {{- with $backup.s3.credentialsSecret }}
          - --backup=s3-access-key-id=$(S3_KEY_ID)
          - --backup=s3-secret-key-ref=${env:S3_KEY}
        env:
          - {name: S3_KEY_ID, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: AWS_ACCESS_KEY_ID}}}
          - {name: S3_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: AWS_SECRET_ACCESS_KEY}}}
        {{- end }}
        volumeMounts:
          - {name: fleet, mountPath: /etc/zero/fleet, readOnly: true}
          - {name: app, mountPath: /etc/zero/app, readOnly: true}
          {{- if $backup.keySecret }}
          - {name: key, mountPath: /etc/zero/backup, readOnly: true}
          {{- end }}
    volumes:
      {{- include "zero.fleetVolume" (list $ "operator.pem" "probe.password" "flavor" "replication.ca" "zeroagent.join" "zeroproxy.join") | nindent 6 }}
      {{- with $.Values.application.existingSecret }}
      - name: app
        projected:
          defaultMode: 288
          sources:
            - secret: {name: {{ quote . }}, items: [{key: {{ $.Values.application.passwordKey | default "password" | quote }}, path: password}]}
            - downwardAPI:
                items:
                  - {path: username, fieldRef: {fieldPath: "metadata.annotations['zero-username']"}}
                  - {path: database, fieldRef: {fieldPath: "metadata.annotations['zero-database']"}}
      {{- else }}
      - {name: app, secret: {secretName: {{ $name }}-app, defaultMode: 288}}
      {{- end }}
      {{- with $backup.keySecret }}
      - {name: key, secret: {secretName: {{ quote . }}, defaultMode: 288, items: [{key: backup.key, path: backup.key}]}}
      {{- end }}
{{- end }}

{{- /*
This Job is no hook: --wait runs post-install hooks once the pods are ready, and they need this Job to become ready.
A Job cannot change, so its name has the revision, and a hash for helm template, whose revision is always 1.
*/}}
{{- $name := include "zero.name" . }}{{ $spec := include "zero.applySpec" (list . "apply") }}
{{- if .Values.jobs.apply -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-apply-{{ .Release.Revision }}-{{ print $spec (include "zero.stamp" .) | sha256sum | trunc 6 }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "zero.labels" (list . "apply") | nindent 4 }}
    zero-fleet: {{ quote $name }}
    zero-stamp: {{ include "zero.stamp" . | quote }}
  annotations:
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
spec: {{- $spec | nindent 2 }}
{{- end }}

{{- /* Servers leave the group before their pods stop. Other upgrades have no such hook, because they may have to repair a fleet that is down. */}}
{{- if gt (lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-db") | dig "spec" "replicas" 0 | int) (int .Values.database.replicas) }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "zero.metadata" (list . "shrink") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec: {{- include "zero.applySpec" (list . "shrink") | nindent 2 }}
{{- end }}
