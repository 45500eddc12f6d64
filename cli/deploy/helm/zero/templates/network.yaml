{{- /* The release's pods reach each other. Others reach only the listed ports. Outgoing connections stay free, for DNS, backups and messages. */}}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $release := omit (include "zero.selector" (list . "all") | fromYaml) "app.kubernetes.io/component" }}
{{- $clients := $policy.clients | default (list (dict "podSelector" dict)) }}
{{- range .Values.proxy.service.loadBalancerSourceRanges }}{{ $clients = append $clients (dict "ipBlock" (dict "cidr" .)) }}{{ end }}
{{- $site := $policy.site | default list }}
{{- range dig "service" "loadBalancerSourceRanges" list (.Values.site | default dict) }}{{ $site = append $site (dict "ipBlock" (dict "cidr" .)) }}{{ end }}
{{- $clients = concat $clients $site }}
{{- $open := dict "keeper" (dict "7001" $site "7101" $policy.metrics) "db" (dict "7301" $policy.metrics) "proxy" (dict "3306" $clients "6034" $clients "7201" $policy.metrics) "console" (dict "7400" $policy.console) }}
{{- range $component, $ports := $open }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "zero.metadata" (list $ $component) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "zero.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {{ toJson $release }}}}]
    {{- range $port, $peers := $ports }}
    {{- if $peers }}
    - from: {{ toJson $peers }}
      ports: [{port: {{ $port }}}]
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
