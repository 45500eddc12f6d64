{{- /* The first data of a new release. A backup already has what the scripts would make. */}}
{{- define "zero.hasScripts" -}}
{{ if and (or .Values.database.initScripts .Values.database.initConfigMap) (not (include "zero.source" .)) }}true{{ end }}
{{- end }}

{{- /* Only this container gets the source and its Secrets. Those are optional, so that a pod restarts after their deletion. */}}
{{- define "zero.seedContainer" -}}
{{- $name := include "zero.name" . }}{{ $restore := .Values.restore | default dict }}{{ $s3 := $restore.s3 | default dict -}}
- name: seed
  {{- include "zero.container" (list . .Values.database (include "zero.databaseImage" .)) | nindent 2 }}
  command:
    - /zero/bin/zeroctl
    - containers
    - seed
    - --keepers={{ include "zero.keepers" . }}
    - --identity=/etc/zero/viewer.pem
    - --mysql=$(POD_NAME).{{ $name }}-db:3306
    - --servers=$(SERVERS)
    - --database={{ .Values.application.database }}
    {{- with $restore.group }}
    - {{ include "zero.literal" (print "--restore-group=" .) }}
    {{- end }}
    {{- $flags := dict "storage" (include "zero.source" .) "s3-endpoint" $s3.endpoint "s3-region" $s3.region "identity-ref" (and $restore.keySecret "${env:SOURCE_KEY}") }}
    {{- range $flag, $value := merge $flags ($restore.settings | default dict) }}
    {{- if or $value (hasKey ($restore.settings | default dict) $flag) }}
    - {{ include "zero.literal" (printf "--restore=%s=%v" $flag $value) }}
    {{- end }}
    {{- end }}
    {{- if $s3.credentialsSecret }}
    - --restore=s3-access-key-id=$(S3_KEY_ID)
    - --restore=s3-secret-key-ref=${env:S3_KEY}
    {{- end }}
  env:
    - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: SERVERS, valueFrom: {configMapKeyRef: {name: {{ $name }}-seed, key: .servers}}}
    - {name: HOME, value: /tmp}
    {{- with $s3.credentialsSecret }}
    - {name: S3_KEY_ID, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: AWS_ACCESS_KEY_ID, optional: true}}}
    - {name: S3_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: AWS_SECRET_ACCESS_KEY, optional: true}}}
    {{- end }}
    {{- with $restore.keySecret }}
    - {name: SOURCE_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: backup.key, optional: true}}}
    {{- end }}
    {{- with .Values.database.env }}{{ toYaml . | nindent 4 }}{{ end }}
  volumeMounts:
    - {name: data, mountPath: /var/lib/zero}
    - {name: programs, mountPath: /zero/bin, readOnly: true}
    - {name: viewer, mountPath: /etc/zero, readOnly: true}
    - {name: tmp, mountPath: /tmp}
    - {name: tmp, mountPath: /var/tmp}
    {{- if $restore.claim }}
    - {name: source, mountPath: /source, readOnly: true}
    {{- end }}
    {{- with .Values.database.volumeMounts }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{- define "zero.seedVolumes" -}}
- {name: viewer, secret: {secretName: {{ include "zero.name" . }}-fleet, defaultMode: 288, items: [{key: viewer.pem, path: viewer.pem}]}}
{{- with (.Values.restore).claim }}
- {name: source, persistentVolumeClaim: {claimName: {{ quote . }}, readOnly: true}}
{{- end }}
{{- if include "zero.hasScripts" . }}
- name: scripts
  projected:
    sources:
      - configMap: {name: {{ include "zero.name" . }}-seed}
      {{- with .Values.database.initConfigMap }}
      - configMap: {name: {{ quote . }}}
      {{- end }}
{{- end }}
{{- end }}

{{- /* What is here can change without a restart. It always exists, because pods of earlier values may still name it. */ -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "zero.metadata" (list . "seed") | nindent 2 }}
data:
  .servers: {{ include "zero.addresses" (list (print (include "zero.name" .) "-db") .Values.database.replicas 3306) | quote }}
  {{- /* The group's settings come after the scripts, but their tables need these two. The names sort first. */}}
  {{- range $setting, $value := pick (.Values.database.serverSettings | default dict) "character_set_server" "collation_server" }}
  {{- $name := toString $value | replace "`" "``" }}
  "-{{ $setting }}.sql": {{ printf "SET GLOBAL %s = `%s`; ALTER DATABASE %s `%s`;" $setting $name (ternary "COLLATE" "CHARACTER SET" (eq $setting "collation_server")) $name | quote }}
  {{- end }}
  {{- with .Values.database.initScripts }}{{ toYaml . | nindent 2 }}{{ end }}
