{{- $isGroup := eq .Values.shape "group" -}}
# For clients. In a group every pod's leader port leads to the primary.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvstash.name" . }}
  labels: {{- include "kvstash.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "kvstash.selector" . | nindent 4 }}
    {{- if eq .Values.shape "single" }}
    # Further pods, as from kubectl scale, would be servers with other data.
    statefulset.kubernetes.io/pod-name: {{ include "kvstash.name" . }}-0
    {{- end }}
  ports:
    - {name: redis, port: 6379, targetPort: {{ ternary "leader" "redis" $isGroup }}}
    {{- if $isGroup }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
---
# The pods' names. They need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvstash.name" . }}-pods
  labels:
    {{- include "kvstash.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "kvstash.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: metrics, port: 9121, targetPort: metrics}
    {{- if $isGroup }}
    - {name: group-metrics, port: 9122, targetPort: group-metrics}
    {{- end }}
