{{- $name := include "zero.name" . }}{{ $values := .Values.keeper -}}
{{ include "zero.statefulSet" (list . "keeper" $values 7001) }}
  replicas: 3
  template:
    metadata: {{- include "zero.podMetadata" (list . "keeper" $values dict) | nindent 6 }}
    spec:
      {{- include "zero.pod" (list . "keeper" $values) | nindent 6 }}
      {{- include "zero.spread" (list . "keeper") | nindent 6 }}
      terminationGracePeriodSeconds: 45
      {{- with include "zero.sidecars" $values }}
      initContainers: {{- trim . | nindent 8 }}
      {{- end }}
      containers:
        - name: keeper
          {{- include "zero.container" (list . $values (include "zero.keeperImage" .)) | nindent 10 }}
          command:
            - /usr/bin/zerokeeper
            {{- with $values.settings }}{{ include "zero.flags" . | trim | nindent 12 }}{{ end }}
          {{- /* Variables also reach the commands of kubectl exec. */}}
          env:
            - {name: ZERO_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ZERO_DATA, value: /var/lib/zero/keeper}
            - {name: ZERO_LISTEN, value: ":7001"}
            - {name: ZERO_ADVERTISE, value: "$(ZERO_NAME).{{ $name }}-keeper:7001"}
            - {name: ZERO_HTTP, value: ":7101"}
            - {name: ZERO_JOIN, value: {{ include "zero.keepers" . | quote }}}
            - {name: ZERO_SKIP_BROKEN_VETOES, value: "true"}
            - {name: ZERO_KEEPERS, value: {{ include "zero.keepers" . | quote }}}
            - {name: ZERO_IDENTITY, value: /etc/zero/operator.pem}
            {{- with $values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: control, containerPort: 7001}
            - {name: http, containerPort: 7101}
          {{- include "zero.probes" "/readyz" | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/zero}
            - {name: fleet, mountPath: /etc/zero, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- with $values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "zero.fleetVolume" (list . "zerokeeper.join" "operator.pem") | nindent 8 }}
        - {name: tmp, emptyDir: {}}
        {{- with $values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
