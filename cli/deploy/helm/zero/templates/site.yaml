{{- /* Any keeper passes a second site's calls on to its leader, so one address serves for all. */}}
{{- $service := dig "service" dict (.Values.site | default dict) }}
{{- if $service.type }}
apiVersion: v1
kind: Service
metadata: {{- include "zero.metadata" (list . "site") | nindent 2 }}
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "zero.selector" (list . "keeper") | nindent 4 }}
  ports:
    - {name: control, port: 7001, targetPort: control}
{{- end }}
