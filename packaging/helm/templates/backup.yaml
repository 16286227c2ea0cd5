{{- if .Values.backup.schedule }}
{{- $name := include "kvstash.name" . }}
{{- $file := printf "/backups/%s.rdb" (ternary $name "$(JOB_NAME)" .Values.backup.overwrite) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "kvstash.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A snapshot fails if a primary changes or a slot moves meanwhile.
      backoffLimit: 3
      template:
        metadata:
          labels:
            {{- include "kvstash.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "kvstash.podSpec" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: snapshot
              {{- $container := include "kvstash.container" . }}
              {{- with .Values.backup.image }}
              {{- $container = toYaml (set (fromYaml $container) "image" .) }}
              {{- end }}
              {{- $container | nindent 14 }}
              {{- with .Values.backup.upload }}
              command:
                - bash
                - -euo
                - pipefail
                - -c
                {{- /* Kubernetes turns $$ into $, and would expand $(NAME). */}}
                - {{ printf "kvstash-cli snapshot \"$@\"\nkvstash-cli check --quiet \"$BACKUP_FILE\"\n%s" . | replace "$" "$$" | quote }}
                - backup
              {{- else }}
              command: [kvstash-cli, snapshot]
              {{- end }}
              args:
                {{- include "kvstash.clientOptions" . | splitList " " | toYaml | nindent 16 }}
                {{- if eq .Values.shape "cluster" }}
                - --cluster
                {{- end }}
                - --quiet
                - {{ $file }}
              {{- with .Values.backup.existingSecret }}
              envFrom:
                - secretRef: {name: {{ quote . }}}
              {{- end }}
              env:
                - name: JOB_NAME
                  valueFrom:
                    fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/job-name']"}
                - {name: BACKUP_FILE, value: {{ quote $file }}}
                - name: REDISCLI_AUTH
                  valueFrom:
                    secretKeyRef: {{- include "kvstash.password" . | nindent 22 }}
              resources: {{- toYaml .Values.backup.resources | nindent 16 }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- if .Values.tls.existingSecret }}
                - {name: tls, mountPath: /tls, readOnly: true}
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "backup.schedule needs backup.existingClaim" .Values.backup.existingClaim | quote }}
            {{- if .Values.tls.existingSecret }}
            - {{- include "kvstash.tlsVolume" . | nindent 14 }}
            {{- end }}
{{- end }}
