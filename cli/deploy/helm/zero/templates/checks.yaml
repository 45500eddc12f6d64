{{- /* Refusals that need more words than the schema has. This file renders nothing. */}}
{{- $name := include "zero.name" . }}
{{- if gt (len $name) 25 }}
{{- fail (printf "the name %q has over 25 characters, so the servers' host names would not fit the 60 of MASTER_HOST and report_host: choose a shorter release name, or set fullnameOverride" $name) }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
{{- fail (printf "the name %q cannot name a Service: give the release or fullnameOverride a name that begins with a letter and has no dot" $name) }}
{{- end }}

{{- with .Values.application }}
{{- if regexMatch "^(root|mysql|public|zero_.*)$" (lower .username) }}
{{- fail (printf "application.username %q belongs to the server or to zero: choose another" .username) }}
{{- end }}
{{- if regexMatch "^(mysql|sys|(information|performance)_schema|zero_.*)$" (lower .database) }}
{{- fail (printf "application.database %q belongs to the server or to zero: choose another" .database) }}
{{- end }}
{{- end }}

{{- $image := .Values.database.image | default "" | base }}
{{- if regexMatch (printf "^%s([:@]|$)" (ternary "mariadb" "mysql" (eq .Values.database.flavor "mysql"))) $image }}
{{- fail (printf "database.image is %s, but database.flavor is %s: make them agree" $image .Values.database.flavor) }}
{{- end }}

{{- range $section := list "database" "keeper" "proxy" "backup" "restore" }}
{{- range $flag, $_ := (get $.Values $section | default dict).settings }}
{{- if has $flag (splitList " " "name data volume secrets listen advertise http mysql keepers cluster join join-file bootstrap-expect dev storage key-file") }}
{{- fail (printf "%s.settings.%s is set by the chart: remove it" $section $flag) }}
{{- end }}
{{- end }}
{{- end }}

{{- range $section, $_ := pick .Values "backup" "restore" }}
{{- $s3 := .s3 | default dict }}{{ $fault := "" }}
{{- if and .claim $s3.url }}
{{- $fault = "@.claim and @.s3.url name two repositories: set one" }}
{{- else if and (not $s3.url) (or $s3.endpoint $s3.region $s3.credentialsSecret) }}
{{- $fault = "@.s3.url is missing: set it to s3://BUCKET/PREFIX" }}
{{- else if and (not .claim) (not $s3.url) (or .keySecret .settings .group) }}
{{- $fault = "the section @ has no repository: set @.claim or @.s3.url" }}
{{- else if and $s3.url (not $s3.endpoint) }}
{{- $fault = "@.s3.endpoint is missing: set it to the service's address, as https://host:port" }}
{{- else if and $s3.url (eq (empty $s3.credentialsSecret) (empty (get (.settings | default dict) "s3-credentials"))) }}
{{- $fault = "S3 needs either @.s3.credentialsSecret or @.settings.s3-credentials: set one" }}
{{- end }}
{{- with $fault }}{{ fail (replace "@" $section .) }}{{ end }}
{{- end }}
{{- with or (.Values.restore).claim ((.Values.restore).s3).url }}
{{- if eq (clean .) (clean (or $.Values.backup.claim $.Values.backup.s3.url "")) }}
{{- fail (printf "backup and restore both name %s, where this release's retention would delete the source's backups: give backup another claim or prefix" .) }}
{{- end }}
{{- end }}

{{- if and .Values.proxy.service.loadBalancerSourceRanges (ne .Values.proxy.service.type "LoadBalancer") }}
{{- fail "proxy.service.loadBalancerSourceRanges needs the type LoadBalancer" }}
{{- end }}

{{- if ne (empty .Values.console.url) (empty .Values.console.loginsSecret) }}
{{- fail "console.url and console.loginsSecret go together: set both or neither" }}
{{- end }}

{{- /* lookup finds nothing without a cluster, as in helm template. The Job "secrets" checks the flavour there too. */}}
{{- with dig "data" "flavor" "" (lookup "v1" "Secret" .Release.Namespace (print $name "-fleet")) | b64dec | trim }}
{{- if ne . $.Values.database.flavor }}
{{- fail (printf "database.flavor cannot change from %s, which the Secret %s-fleet records, because neither flavour reads the other's data: set it to %s, or install a release of another name" . $name .) }}
{{- end }}
{{- end }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $storage := dig "annotations" "zero-storage" "" .metadata }}
{{- $labels := .metadata.labels | default dict }}
{{- if and $storage (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
{{- $component := get $labels "app.kubernetes.io/component" }}
{{- $section := ternary "database" "keeper" (eq $component "db") }}
{{- if ne .metadata.name (print $name "-" $component) }}
{{- fail (printf "this release has the StatefulSet %s, and the name %q would start an empty fleet: set fullnameOverride as it was" .metadata.name $name) }}
{{- else if ne $storage (toJson (get $.Values $section).storage) }}
{{- fail (printf "%s.storage was %s, and a StatefulSet cannot change it: resize the claims, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again" $section $storage .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
