apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvstash.name" . }}
  labels: {{- include "kvstash.labels" . | nindent 4 }}
data:
  kvstash.conf: |
    {{- include "kvstash.config" . | nindent 4 }}
{{- with .Values.auth.password }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "kvstash.name" $ }}
  labels: {{- include "kvstash.labels" $ | nindent 4 }}
data:
  password: {{ b64enc . | quote }}
{{- end }}
