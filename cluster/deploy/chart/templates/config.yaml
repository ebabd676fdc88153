{{- $name := include "ottla.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
data:
  node.properties: |
    {{- include "ottla.properties" . | trim | nindent 4 }}
  {{- with .Values.external.addresses }}
  addresses.properties: |
    {{- range $ordinal, $address := . }}
    {{ $ordinal }}={{ $address }}
    {{- end }}
  {{- end }}
  {{- if .Values.secure.enabled }}
  admin.properties: |
    security.protocol=SASL_SSL
    ssl.truststore.type=PEM
    ssl.truststore.location=/var/lib/ottla/data/ottla.secure/trust.pem
    sasl.mechanism=SCRAM-SHA-512
    sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${file:/etc/ottla-secrets/admin-password}";
  {{- end }}
{{- if and .Values.secure.enabled (not .Values.secure.existingSecret) }}
{{- $before := lookup "v1" "Secret" .Release.Namespace $name | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep  # the volumes outlive the release, and their cluster still has this password
data:
  bootstrap-secret: {{ dig "data" "bootstrap-secret" (randAlphaNum 48 | b64enc) $before | quote }}
  admin-password: {{ dig "data" "admin-password" (randAlphaNum 24 | b64enc) $before | quote }}
{{- end }}
