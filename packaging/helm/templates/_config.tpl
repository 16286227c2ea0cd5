{{/* kvstash.conf. All pods have the same file; statefulset.yaml adds each pod's own name. */}}
{{- define "kvstash.config" -}}
{{- $name := include "kvstash.name" . }}
{{- $domain := include "kvstash.domain" . }}
{{- $pods := include "kvstash.pods" . | int -}}
dir /data
prometheus-listen *:9121
{{- if .Values.tls.existingSecret }}
port 0
tls-port 6379
tls-cert-file /tls/tls.crt
tls-key-file /tls/tls.key
tls-ca-cert-file /tls/ca.crt
tls-auth-clients {{ ternary "yes" "no" .Values.tls.authClients }}
tls-replication yes
tls-auto-reload-interval 60
prometheus-tls yes
{{- else }}
port 6379
{{- end }}
{{- if eq .Values.shape "group" }}
group {{ .Values.group.name }}
{{- $members := list }}
{{- range until $pods }}{{ $members = append $members (printf "%s-%d.%s:6379" $name . $domain) }}{{ end }}
{{- if gt (len (join " " $members)) 1023 }}
{{- fail "the members' names exceed the 1023 bytes of quorum-members: choose a shorter release name or namespace" }}
{{- end }}
quorum-members {{ join " " $members }}
leader-port 6380
sentinel-prometheus-listen *:9122
{{- if and .Values.tls.existingSecret .Values.group.engineSecret (contains "http://" .Values.group.engine) }}
{{- fail "group.engine: the password of group.engineSecret would go over HTTP, although TLS is on: use https:// URLs" }}
{{- end }}
{{- with .Values.group.engine }}
sentinel-engine {{ . }}
{{- end }}
{{- else if eq .Values.shape "cluster" }}
{{- if gt $pods 1000 }}
{{- fail (printf "cluster.masters and cluster.replicas give %d nodes: a cluster has at most 1000" $pods) }}
{{- end }}
cluster-enabled yes
cluster-members {{ $name }}-{0..{{ sub $pods 1 }}}.{{ $domain }}
cluster-replicas {{ int .Values.cluster.replicas }}
{{- if .Values.tls.existingSecret }}
tls-cluster yes
# Certificates have names, and no addresses of pods.
cluster-preferred-endpoint-type hostname
{{- end }}
{{- end }}
{{- if .Values.cluster.inSync }}
{{- if or (ne .Values.shape "cluster") (eq (int .Values.cluster.replicas) 0) }}
{{- fail "cluster.inSync needs shape=cluster with replicas; shape=group keeps every acknowledged write without it" }}
{{- else if get (default dict .Values.settings) "write-quorum" }}
{{- fail "cluster.inSync sets write-quorum: remove settings.write-quorum" }}
{{- end }}
write-quorum in-sync
{{- end }}
{{- range $parameter, $value := .Values.settings }}
{{- if not (kindIs "invalid" $value) }}{{/* null removes a setting */}}
{{- include "kvstash.checkSetting" $parameter }}
{{- range ternary $value (list $value) (kindIs "slice" $value) }}
{{ $parameter }} {{ include "kvstash.settingValue" . }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvstash.checkSetting" }}
{{- $own := list "dir" "port" "tls-port" "requirepass" "prometheus-listen" "group" "quorum-members"
      "leader-port" "sentinel-port" "replica-announce-ip" "cluster-enabled" "cluster-port"
      "cluster-members" "cluster-replicas" "cluster-announce-hostname" "failure-domain"
      "sentinel-prometheus-listen" "prometheus-tls" }}
{{- if has . $own }}
{{- fail (printf "settings.%s: the chart sets this parameter; use the matching option in values.yaml instead" .) }}
{{- end }}
{{- end }}

{{/* YAML reads yes and no as booleans, and Helm would print a million as 1e+06. */}}
{{- define "kvstash.settingValue" }}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . }}
{{- else if kindIs "string" . }}{{ . | default "\"\"" }}
{{- else }}{{ toJson . }}{{ end }}
{{- end }}
