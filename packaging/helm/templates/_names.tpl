{{/* Short enough for the names that Kubernetes derives from it, such as those of a CronJob's pods. */}}
{{- define "kvstash.name" -}}
{{- $name := ternary .Release.Name (printf "%s-kvstash" .Release.Name) (contains "kvstash" .Release.Name) }}
{{- if gt (len $name) 45 }}
{{- fail (printf "the name %s has more than 45 characters: choose a shorter release name" $name) }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
{{- fail (printf "%s is not a valid name for a Service: choose a release name that begins with a letter and has no dots" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{/* A pod's name in DNS is POD.DOMAIN. */}}
{{- define "kvstash.domain" -}}
{{ include "kvstash.name" . }}-pods.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "kvstash.pods" -}}
{{- if eq .Values.shape "group" }}{{ int .Values.group.members }}
{{- else if eq .Values.shape "cluster" }}{{ mul .Values.cluster.masters (add1 .Values.cluster.replicas) }}
{{- else }}1{{ end }}
{{- end }}

{{- define "kvstash.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "kvstash.labels" -}}
app.kubernetes.io/name: kvstash
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "kvstash.selector" -}}
app.kubernetes.io/name: kvstash
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: server
{{- end }}

{{/* The password, as a SecretKeySelector. */}}
{{- define "kvstash.password" -}}
{{- $auth := .Values.auth }}
{{- if eq (empty $auth.password) (empty $auth.existingSecret) }}
{{- fail "set either auth.password or auth.existingSecret" }}
{{- end -}}
name: {{ $auth.existingSecret | default (include "kvstash.name" .) | quote }}
key: {{ empty $auth.existingSecret | ternary "password" $auth.existingSecretKey | quote }}
{{- end }}
