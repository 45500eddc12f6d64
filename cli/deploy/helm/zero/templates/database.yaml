{{- $name := include "zero.name" . }}{{ $values := .Values.database }}{{ $mysql := eq $values.flavor "mysql" -}}
{{- $config := print "[mysqld]\n" (trim $values.config) "\n" -}}
{{- $resources := $values.resources | default dict -}}
{{- $memory := or (and ($resources.limits).memory "limits.memory") (and ($resources.requests).memory "requests.memory") -}}
{{- $seeded := or (include "zero.source" .) (include "zero.hasScripts" .) -}}
{{ include "zero.statefulSet" (list . "db" $values 3306) }}
  replicas: {{ int $values.replicas }}
  template:
    {{- /* my.cnf is part of the pod. With a ConfigMap, a wrong line would also reach the servers that a stopped rollout has spared. */}}
    metadata: {{- include "zero.podMetadata" (list . "db" $values (dict "zero-my-cnf" $config "kubectl.kubernetes.io/default-container" "db")) | nindent 6 }}
    spec:
      {{- include "zero.pod" (list . "db" $values) | nindent 6 }}
      {{- include "zero.spread" (list . "db") | nindent 6 }}
      terminationGracePeriodSeconds: {{ int $values.terminationGracePeriodSeconds }}
      {{- /* STOP SLAVE resolves the source's name, so a silent name server would delay a failover. */}}
      dnsConfig:
        options: [{name: timeout, value: "1"}, {name: attempts, value: "1"}]
      initContainers:
        - name: install
          {{- include "zero.container" (list . $values "") | nindent 10 }}
          command: [/usr/bin/zeroagent, install, /zero/bin]
          volumeMounts:
            - {name: programs, mountPath: /zero/bin}
        {{- with include "zero.sidecars" $values }}{{ trim . | nindent 8 }}{{ end }}
        {{- if $seeded }}{{ include "zero.seedContainer" . | nindent 8 }}{{ end }}
      containers:
        - name: db
          {{- include "zero.container" (list . $values (include "zero.databaseImage" .)) | nindent 10 }}
          command:
            - /zero/bin/zeroagent
            - supervise
            - --mysql=$(ZERO_NAME).{{ $name }}-db:3306
            {{- if $memory }}
            - --memory=$(DB_MEMORY)
            {{- end }}
            {{- with $values.settings }}{{ include "zero.flags" . | trim | nindent 12 }}{{ end }}
            - --
            - {{ ternary "mysqld" "mariadbd" $mysql }}
            - --defaults-file=/etc/zero-server/my.cnf
          env:
            - {name: ZERO_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- /* Empty unless the API server copies the node's label to the pod. */}}
            - {name: ZERO_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: ZERO_KEEPERS, value: {{ include "zero.keepers" . | quote }}}
            - {name: MYSQL_HOME, value: /var/lib/zero/client}
            - {name: HOME, value: /tmp}
            {{- with $memory }}
            - {name: DB_MEMORY, valueFrom: {resourceFieldRef: {resource: {{ . }}, divisor: "1"}}}
            {{- end }}
            {{- with $values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: mysql, containerPort: 3306}
            - {name: http, containerPort: 7301}
            - {name: agent, containerPort: 7302}
          {{- include "zero.probes" "/memberz" | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/zero}
            - {name: programs, mountPath: /zero/bin, readOnly: true}
            - {name: fleet, mountPath: /etc/zero, readOnly: true}
            - {name: config, mountPath: /etc/zero-server, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            - {name: tmp, mountPath: /var/tmp}
            {{- if .Values.backup.claim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- if include "zero.hasScripts" . }}
            - {name: scripts, mountPath: /docker-entrypoint-initdb.d, readOnly: true}
            {{- end }}
            {{- with $values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "zero.fleetVolume" (list . "zeroagent.join" "agent.password" "replication.password" "probe.password" "root.password" "replication.ca") | nindent 8 }}
        - name: config
          downwardAPI:
            items: [{path: my.cnf, fieldRef: {fieldPath: "metadata.annotations['zero-my-cnf']"}}]
        - {name: programs, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        {{- with .Values.backup.claim }}
        - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- if $seeded }}{{ include "zero.seedVolumes" . | nindent 8 }}{{ end }}
        {{- with $values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
