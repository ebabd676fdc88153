{{- /* The pod of `ottla mirror` or `ottla backup`. Its labels differ from the nodes', so that no Service leads to it. */}}
{{- define "ottla.copier" -}}
{{- $values := .root.Values }}
{{- $own := get $values .name -}}
metadata:
  labels:
    app.kubernetes.io/name: ottla-{{ .name }}
    app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
spec:
  restartPolicy: {{ .restartPolicy }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{ toJson $values.podSecurityContext }}
  {{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
  {{- with get $values $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- with $own.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- with $values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  containers:
    - name: {{ .name }}
      image: {{ include "ottla.image" .root | quote }}
      imagePullPolicy: {{ $values.image.pullPolicy }}
      args: {{ toJson (concat .args $own.args) }}
      env:
        - {name: OTTLA_BOOTSTRAP, value: "{{ include "ottla.name" .root }}:9092"}
        {{- if $values.secure.enabled }}
        - {name: OTTLA_COMMAND_CONFIG, value: /etc/ottla-secrets/client.properties}
        {{- end }}
        {{- with $own.env }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with .ports }}
      ports: {{ toJson . }}
      {{- end }}
      resources: {{ toJson $own.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
  {{- with $own.existingSecret }}
      volumeMounts: [{name: secrets, mountPath: /etc/ottla-secrets, readOnly: true}]
  volumes: [{name: secrets, secret: {secretName: {{ quote . }}}}]
  {{- end }}
{{- end }}

{{- range $name, $isWanted := dict "mirror" .Values.mirror.from "backup" .Values.backup.archive }}
  {{- if and $isWanted $.Values.secure.enabled (not (get $.Values $name).existingSecret) }}
    {{- fail (printf "%s.existingSecret: a secure cluster needs credentials; expects a Secret with the key client.properties" $name) }}
  {{- end }}
{{- end }}

{{- with .Values.mirror.from }}
{{- $pod := include "ottla.copier" (dict "root" $ "name" "mirror" "restartPolicy" "OnFailure" "args" (list "mirror" (print "--from=" .))) }}
# It is a Job, because it ends when its topics are promoted. A Job cannot change, so other values make another one.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "ottla.name" $ }}-mirror-{{ sha256sum $pod | trunc 5 }}
  labels: {{- include "ottla.labels" $ | nindent 4 }}
spec:
  backoffLimit: 1000000
  template: {{- $pod | nindent 4 }}
{{- end }}

{{- with .Values.backup.archive }}
{{- $args := list "backup" "--follow" . (print "--keep=" $.Values.backup.keep) (print "--interval=" $.Values.backup.interval) "--metrics=0.0.0.0:9404" }}
{{- $ports := list (dict "name" "metrics" "containerPort" 9404) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "ottla.name" $ }}-backup
  labels: {{- include "ottla.labels" $ | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: ottla-backup
      app.kubernetes.io/instance: {{ $.Release.Name | quote }}
  template: {{- include "ottla.copier" (dict "root" $ "name" "backup" "restartPolicy" "Always" "args" $args "ports" $ports) | nindent 4 }}
{{- end }}
