{{- range list "keeper" "db" "proxy" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "zero.metadata" (list $ .) | nindent 2 }}
spec:
  maxUnavailable: 1
  {{- /* A server or keeper that is not ready may still have the only other copy of a write. */}}
  unhealthyPodEvictionPolicy: {{ ternary "AlwaysAllow" "IfHealthyBudget" (eq . "proxy") }}
  selector:
    matchLabels: {{- include "zero.selector" (list $ .) | nindent 6 }}
{{- end }}
