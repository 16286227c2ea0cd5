{{/* What the pods of the servers and of the backup have in common. */}}
{{- define "kvstash.podSpec" -}}
automountServiceAccountToken: false
# The variable KVSTASH_PORT of a Service named kvstash would count as a parameter.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ toYaml (dict $field .) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvstash.container" -}}
image: {{ include "kvstash.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{- define "kvstash.tlsVolume" -}}
name: tls
secret:
  secretName: {{ .Values.tls.existingSecret | quote }}
  defaultMode: 288 # 0440
{{- end }}

{{/* Options of redis-cli and kvstash-cli in a pod that has that volume. */}}
{{- define "kvstash.clientOptions" -}}
-h {{ include "kvstash.name" . }} -p 6379
{{- if .Values.tls.existingSecret }} --tls --cacert /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key{{ end }}
{{- end }}
