{{- $name := include "kvstash.name" . }}
{{- $labels := merge (include "kvstash.labels" . | fromYaml) .Values.metrics.labels }}
{{- /* Each port, with the job that the alerts and dashboards expect. */}}
{{- $jobs := dict "metrics" "kvstash" }}
{{- if eq .Values.shape "group" }}
{{- $_ := set $jobs "group-metrics" "kvstash-sentinel" }}
{{- end }}
{{- if .Values.metrics.serviceMonitor }}
---
# A ServiceMonitor takes the user's name only from a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-metrics
  labels: {{- include "kvstash.labels" . | nindent 4 }}
stringData:
  username: default
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "kvstash.selector" . | nindent 6 }}
  endpoints:
    {{- range $port, $job := $jobs }}
    - port: {{ $port }}
      {{- with $.Values.tls.existingSecret }}
      scheme: https
      tlsConfig:
        ca:
          secret: {name: {{ quote . }}, key: ca.crt}
        # Prometheus connects to a pod's address, which no certificate has.
        serverName: {{ $name }}-0.{{ include "kvstash.domain" $ }}
      {{- end }}
      basicAuth:
        username: {name: {{ $name }}-metrics, key: username}
        password: {{- include "kvstash.password" $ | nindent 10 }}
      relabelings:
        - {targetLabel: job, replacement: {{ $job }}}
        # A pod keeps its name when it gets another address.
        - {targetLabel: instance, sourceLabels: [namespace, pod], separator: /}
    {{- end }}
{{- end }}
{{- if .Values.metrics.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  groups:
    {{- range $path, $_ := .Files.Glob "rules/*.yml" }}
    {{- ($.Files.Get $path | fromYaml).groups | toYaml | nindent 4 }}
    {{- end }}
{{- end }}
