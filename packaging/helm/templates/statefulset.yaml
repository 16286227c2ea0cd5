{{- $name := include "kvstash.name" . }}
{{- $pods := include "kvstash.pods" . | int }}
{{- $checksum := include "kvstash.config" . | sha256sum }}
{{- /* Helm reads the running StatefulSet with its caller's rights. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $shape := dig "metadata" "annotations" "kvstash/shape" $.Values.shape . }}
{{- if ne $shape $.Values.shape }}
{{- fail (printf "this release has the shape %s, which cannot be changed: install a new release and import a backup" $shape) }}
{{- end }}
{{- $fewer := sub .spec.replicas $pods }}
{{- if and (eq $shape "cluster") (gt $fewer 0) (not $.Values.cluster.allowShrink) }}
{{- fail "this would remove pods with their keys: move their slots away, then set cluster.allowShrink" }}
{{- end }}
{{- if and (eq $shape "group") (gt $fewer 1) }}
{{- fail "remove only one member of the group per upgrade, so that the others keep a majority" }}
{{- end }}
{{- /* With podManagementPolicy Parallel, an update waits neither for lower pods nor for removed ones. */}}
{{- $ready := dig "status" "readyReplicas" 0 . | int }}
{{- if and (ne $shape "single") (lt $ready (int .spec.replicas)) (not $.Values.allowUnready) }}
{{- fail (printf "only %d of %d pods are ready, and an upgrade would stop another one: wait, or set allowUnready" $ready (int .spec.replicas)) }}
{{- end }}
{{- if and (eq $shape "cluster") (gt $fewer 0) }}
{{- /* If only the size changes, the other pods keep running: they take over the members of etcd. */}}
{{- $running := get .spec.template.metadata.annotations "kvstash/config" }}
{{- $masters := div .spec.replicas (add1 $.Values.cluster.replicas) }}
{{- $replicas := sub (div .spec.replicas $.Values.cluster.masters) 1 }}
{{- range $field, $value := dict "masters" $masters "replicas" $replicas }}
{{- $before := deepCopy $.Values }}
{{- $_ := set $before.cluster $field $value }}
{{- if eq $running (include "kvstash.config" (dict "Values" $before "Release" $.Release) | sha256sum) }}
{{- $checksum = $running }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (eq $shape "group") (eq $fewer 1) }}
{{- $before := deepCopy $.Values }}
{{- $_ := set $before.group "members" .spec.replicas }}
{{- $checksum = include "kvstash.config" (dict "Values" $before "Release" $.Release) | sha256sum }}
{{- $sameImage := eq (first .spec.template.spec.containers).image (include "kvstash.image" $) }}
{{- if not (and $sameImage (eq $checksum (get .spec.template.metadata.annotations "kvstash/config"))) }}
{{- fail (printf "pods must not restart while a member is removed: upgrade with group.members=%d first" (int .spec.replicas)) }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "kvstash.labels" . | nindent 4 }}
  annotations:
    kvstash/shape: {{ .Values.shape }}
spec:
  serviceName: {{ $name }}-pods
  replicas: {{ $pods }}
  # No pod of a new group or cluster is ready before all of them run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kvstash.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "kvstash.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        kvstash/config: {{ quote $checksum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "kvstash.podSpec" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      shareProcessNamespace: {{ .Values.shareProcessNamespace }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "kvstash.selector" . | nindent 14 }}
      containers:
        - name: kvstash
          {{- include "kvstash.container" . | nindent 10 }}
          args:
            - /config/kvstash.conf
            {{- if eq .Values.shape "group" }}
            - --replica-announce-ip
            - $(POD_NAME).{{ include "kvstash.domain" . }}
            {{- else if eq .Values.shape "cluster" }}
            - --cluster-announce-hostname
            - $(POD_NAME).{{ include "kvstash.domain" . }}
            - --failure-domain
            - $(NODE_NAME)
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NODE_NAME
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            {{- /* The second one is for redis-cli and kvstash-cli under kubectl exec. */}}
            {{- range list "KVSTASH_REQUIREPASS" "REDISCLI_AUTH" }}
            - name: {{ . }}
              valueFrom:
                secretKeyRef: {{- include "kvstash.password" $ | nindent 18 }}
            {{- end }}
            {{- if and (eq .Values.shape "group") .Values.group.engineSecret }}
            {{- range $variable, $key := dict "USER" "username" "PASSWORD" "password" }}
            - name: KVSTASH_SENTINEL_ENGINE_{{ $variable }}
              valueFrom:
                secretKeyRef: {name: {{ quote $.Values.group.engineSecret }}, key: {{ $key }}}
            {{- end }}
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: metrics, containerPort: 9121}
            {{- if eq .Values.shape "group" }}
            - {name: leader, containerPort: 6380}
            - {name: sentinel, containerPort: 26379}
            - {name: group-metrics, containerPort: 9122}
            {{- else if eq .Values.shape "cluster" }}
            - {name: bus, containerPort: 16379}
            {{- end }}
          {{- $scheme := ternary "HTTPS" "HTTP" (ne .Values.tls.existingSecret "") }}
          # /health also answers while the server loads its files.
          livenessProbe:
            httpGet: {path: /health, port: metrics, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: metrics, scheme: {{ $scheme }}}
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 3
          {{- if and (gt $pods 1) (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}
          # The Service sends new connections here until every machine has heard that the pod ends.
          lifecycle:
            preStop:
              sleep: {seconds: 2}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: region, mountPath: /dev/shm}
            - {name: config, mountPath: /config, readOnly: true}
            {{- if .Values.tls.existingSecret }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        # It belongs to the pod, so the data outlive a killed container.
        - name: region
          emptyDir: {medium: Memory}
        - name: config
          configMap: {name: {{ $name }}}
        {{- if .Values.tls.existingSecret }}
        - {{- include "kvstash.tlsVolume" . | nindent 10 }}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size | quote }}
  {{- end }}
{{- if gt $pods 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "kvstash.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "kvstash.selector" . | nindent 6 }}
{{- end }}
