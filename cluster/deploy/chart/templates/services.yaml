{{- $name := include "ottla.name" . }}
# Clients begin here. It leads to the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: registry, port: 8081}
---
# It gives each pod its name. A pod becomes ready only after it has reached the others by these names.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: metrics, port: 9404}
{{- range $ordinal, $address := .Values.external.addresses }}
{{- $parts := splitList ":" $address }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $ordinal }}-external
  labels: {{- include "ottla.labels" $ | nindent 4 }}
  annotations: {{ toJson $.Values.external.annotations | replace "{host}" (first $parts) }}
spec:
  type: {{ $.Values.external.type }}
  publishNotReadyAddresses: true  # a node may lead partitions before all its replicas have caught up
  selector:
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $ordinal }}
  ports:
    - name: kafka
      port: {{ last $parts }}
      targetPort: external
      {{- if eq $.Values.external.type "NodePort" }}
      nodePort: {{ last $parts }}
      {{- end }}
{{- end }}
