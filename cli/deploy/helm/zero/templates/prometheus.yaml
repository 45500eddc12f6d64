{{- define "zero.prometheusMetadata" -}}
name: {{ include "zero.name" . | quote }}
namespace: {{ quote .Release.Namespace }}
labels: {{- mergeOverwrite (include "zero.labels" (list . "metrics") | fromYaml) (.Values.prometheus.labels | default dict) | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.prometheus.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "zero.prometheusMetadata" . | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: zero
      app.kubernetes.io/instance: {{ quote .Release.Name }}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      {{- /* The rules and the dashboard know a program by the start of the job's name, and a fleet by the rest. */}}
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        {{- range $container, $program := dict "keeper" "zerokeeper" "proxy" "zeroproxy" "db" "zeroagent" }}
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_container_name]
          regex: {{ $container }}
          targetLabel: job
          replacement: {{ $program }}/{{ $.Release.Namespace }}/{{ include "zero.name" $ }}
        {{- end }}
{{- end }}
{{- if .Values.prometheus.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "zero.prometheusMetadata" . | nindent 2 }}
spec:
  groups: {{- (.Files.Get "alerts.yml" | fromYaml).groups | required "the chart's alerts.yml has no rules: it must be a link to cli/deploy/prometheus/alerts.yml, or a copy" | toYaml | nindent 4 }}
{{- end }}
