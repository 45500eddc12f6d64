{{- $own := list . "console" }}{{ $values := .Values.console }}
{{- if $values.enabled -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "zero.metadata" $own | nindent 2 }}
spec:
  {{- /* It keeps logins in memory. */}}
  replicas: 1
  selector:
    matchLabels: {{- include "zero.selector" $own | nindent 6 }}
  template:
    metadata: {{- include "zero.podMetadata" (list . "console" $values dict) | nindent 6 }}
    spec:
      {{- include "zero.pod" (list . "console" $values) | nindent 6 }}
      containers:
        - name: console
          {{- include "zero.container" (list . $values "") | nindent 10 }}
          command:
            - /usr/bin/zeroctl
            - console
            - --keepers={{ include "zero.keepers" . }}
            - --identity=/etc/zero/viewer.pem
          {{- /* Without logins it listens on loopback, which only kubectl port-forward reaches. */}}
          {{- if $values.url }}
            - --listen=:7400
            - --logins=/etc/zero-logins/logins.yaml
            - {{ include "zero.literal" (print "--url=" $values.url) }}
          ports:
            - {name: console, containerPort: 7400}
          readinessProbe:
            tcpSocket: {port: console}
          {{- end }}
          volumeMounts:
            - {name: fleet, mountPath: /etc/zero, readOnly: true}
            {{- if $values.url }}
            - {name: logins, mountPath: /etc/zero-logins, readOnly: true}
            {{- end }}
      volumes:
        {{- include "zero.fleetVolume" (list . "viewer.pem") | nindent 8 }}
{{- if $values.url }}
        - {name: logins, secret: {secretName: {{ quote $values.loginsSecret }}, defaultMode: 288}}
---
apiVersion: v1
kind: Service
metadata: {{- include "zero.metadata" $own | nindent 2 }}
spec:
  selector: {{- include "zero.selector" $own | nindent 4 }}
  ports:
    - {name: http, port: 7400, targetPort: console}
{{- end }}
{{- end }}
