{{- $site := .Values.secondSite | default dict }}
{{- if $site.from }}
{{- $name := include "kvstash.name" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-move
  labels: {{- include "kvstash.labels" . | nindent 4 }}
spec:
  replicas: 1
  # Two tools would take the release from each other.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: kvstash
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
      app.kubernetes.io/component: move
  template:
    metadata:
      labels:
        {{- include "kvstash.labels" . | nindent 8 }}
        app.kubernetes.io/component: move
    spec:
      {{- include "kvstash.podSpec" . | nindent 6 }}
      containers:
        - name: move
          {{- include "kvstash.container" . | nindent 10 }}
          command: [kvstash-cli, move]
          args:
            - {{ printf "--from=%s" $site.from | quote }}
            - --to={{ $name }}:6379
            - --dir=/work
            {{- if .Values.tls.existingSecret }}
            - --to-tls
            - --cacert=/tls/ca.crt
            - --cert=/tls/tls.crt
            - --key=/tls/tls.key
            {{- end }}
            {{- range $site.options }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: KVSTASHCLI_TO_AUTH
              valueFrom:
                secretKeyRef: {{- include "kvstash.password" . | nindent 18 }}
            {{- with $site.existingSecret }}
            - name: KVSTASHCLI_FROM_AUTH
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: password}
            {{- end }}
          resources: {{- toYaml ($site.resources | default dict) | nindent 12 }}
          volumeMounts:
            - {name: work, mountPath: /work}
            {{- if .Values.tls.existingSecret }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - name: work
          persistentVolumeClaim:
            claimName: {{ required "secondSite.from needs secondSite.existingClaim" $site.existingClaim | quote }}
        {{- if .Values.tls.existingSecret }}
        - {{- include "kvstash.tlsVolume" . | nindent 10 }}
        {{- end }}
{{- end }}
