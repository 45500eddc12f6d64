{{- $own := list . "proxy" }}{{ $values := .Values.proxy -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "zero.name" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "zero.labels" $own | nindent 4 }}
  {{- with $values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $values.service.type }}
  {{- with $values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "zero.selector" $own | nindent 4 }}
  ports:
    - {name: mysql, port: 3306, targetPort: mysql}
    - {name: reader, port: 6034, targetPort: reader}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "zero.metadata" $own | nindent 2 }}
spec:
  replicas: {{ int $values.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {{- include "zero.selector" $own | nindent 6 }}
  template:
    metadata: {{- include "zero.podMetadata" (list . "proxy" $values dict) | nindent 6 }}
    spec:
      {{- include "zero.pod" (list . "proxy" $values) | nindent 6 }}
      {{- include "zero.spread" $own | nindent 6 }}
      {{- /* The proxy ends by itself within --shutdown-timeout. This leaves room for a longer one. */}}
      terminationGracePeriodSeconds: {{ add $values.stopDelaySeconds 300 }}
      {{- with include "zero.sidecars" $values }}
      initContainers: {{- trim . | nindent 8 }}
      {{- end }}
      containers:
        - name: proxy
          {{- include "zero.container" (list . $values "") | nindent 10 }}
          command:
            - /usr/bin/zeroproxy
            {{- with $values.settings }}{{ include "zero.flags" . | trim | nindent 12 }}{{ end }}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: ZERO_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ZERO_CLUSTER, value: main}
            - {name: ZERO_DATA, value: /var/lib/zero/proxy}
            - {name: ZERO_MYSQL, value: ":3306"}
            {{- /* The brackets suit IPv4 and IPv6. */}}
            - {name: ZERO_ADVERTISE, value: "[$(POD_IP)]:3306"}
            - {name: ZERO_BEHIND, value: "{{ include "zero.name" . }}.{{ .Release.Namespace }}.svc:3306"}
            - {name: ZERO_HTTP, value: ":7201"}
            - {name: ZERO_KEEPERS, value: {{ include "zero.keepers" . | quote }}}
            - {name: ZERO_SAVED_SERVICES, value: "false"}
            {{- with $values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: mysql, containerPort: 3306}
            - {name: reader, containerPort: 6034}
            - {name: http, containerPort: 7201}
          {{- include "zero.probes" "/readyz" | nindent 10 }}
          lifecycle:
            preStop:
              sleep: {seconds: {{ int $values.stopDelaySeconds }}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/zero}
            - {name: fleet, mountPath: /etc/zero, readOnly: true}
            {{- with $values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "zero.fleetVolume" (list . "zeroproxy.join") | nindent 8 }}
        - {name: data, emptyDir: {}}
        {{- with $values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
