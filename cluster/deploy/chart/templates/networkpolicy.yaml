{{- if .Values.networkPolicy.enabled }}
{{- /* Whoever reaches a plaintext listener can act as a node. A rule without peers admits everybody. */}}
{{- $default := ternary (list) (list (dict "podSelector" (dict))) .Values.secure.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ottla.name" . }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "ottla.selector" . | nindent 14 }}
    {{- if or .Values.mirror.from .Values.backup.archive }}
    - ports: [{port: 9092}, {port: 8081}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/instance: {{ .Release.Name | quote }}}
            matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [ottla-mirror, ottla-backup]}]
    {{- end }}
    - ports: [{port: 9092}, {port: 8081}]
      {{- with .Values.networkPolicy.clients | default $default }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{port: 9404}]
      {{- with .Values.networkPolicy.metrics | default $default }}
      from: {{ toJson . }}
      {{- end }}
    {{- if .Values.external.addresses }}
    - ports: [{port: 9094}]
    {{- end }}
{{- end }}
