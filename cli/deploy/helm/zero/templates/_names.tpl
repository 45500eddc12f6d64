{{/* Names and labels. A template that takes a list gets the root and a component. */}}

{{- define "zero.name" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-zero") (contains "zero" .Release.Name)) }}
{{- end }}

{{/* Pods and claims get only these labels, so that a new version of the chart restarts nothing by itself. */}}
{{- define "zero.selector" -}}
app.kubernetes.io/name: zero
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "zero.labels" -}}
{{- $ := first . -}}
{{ include "zero.selector" . }}
app.kubernetes.io/managed-by: {{ $.Release.Service | quote }}
helm.sh/chart: {{ print $.Chart.Name "-" $.Chart.Version | replace "+" "_" | quote }}
{{- end }}

{{- define "zero.metadata" -}}
name: {{ include "zero.name" (first .) }}-{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "zero.labels" . | nindent 2 }}
{{- end }}

{{/* The addresses of a StatefulSet's pods: (list NAME COUNT PORT). They leave out the namespace to stay short. */}}
{{- define "zero.addresses" -}}
{{- range $i := until (int (index . 1)) }}{{ if $i }},{{ end }}{{ first $ }}-{{ $i }}.{{ first $ }}:{{ last $ }}{{ end }}
{{- end }}

{{- define "zero.keepers" -}}
{{ include "zero.addresses" (list (print (include "zero.name" .) "-keeper") 3 7001) }}
{{- end }}

{{- define "zero.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "zero.databaseImage" -}}
{{ .Values.database.image | default (ternary "mysql:8.4" "mariadb:10.11" (eq .Values.database.flavor "mysql")) }}
{{- end }}

{{/* Tells the objects of one set of values from those of another. */}}
{{- define "zero.stamp" -}}
{{ list .Values .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 10 }}
{{- end }}

{{/* Not empty under helm template, where lookup does not even find an empty list. No Helm deletes the Jobs there. */}}
{{- define "zero.rendered" -}}
{{ if not (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}true{{ end }}
{{- end }}

{{/* The repository from which the release starts, or nothing. An upgrade with --reuse-values may lack the section. */}}
{{- define "zero.source" -}}
{{ or (and (.Values.restore).claim "/source") ((.Values.restore).s3).url "" }}
{{- end }}

{{/* The newer image, while an upgrade has reached only the keepers. */}}
{{- define "zero.keeperImage" -}}
{{ with .Values.keeper.imageTag }}{{ $.Values.image.repository }}:{{ . }}{{ end }}
{{- end }}
