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
