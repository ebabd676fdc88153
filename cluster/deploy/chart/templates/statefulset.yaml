{{- $name := include "ottla.name" . }}
{{- $secure := .Values.secure.enabled }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
  annotations:
    ottla/secure: {{ $secure | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel  # no pod is ready without a quorum; an update still replaces one pod at a time
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ottla.labels" . | nindent 8 }}
      annotations:
        ottla/settings: {{ print (include "ottla.properties" .) .Values.external.addresses | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- range $key := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "ottla.selector" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway  # some clusters have no zones
          labelSelector:
            matchLabels: {{- include "ottla.selector" . | nindent 14 }}
      containers:
        - name: ottla
          image: {{ include "ottla.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - node
            - --config=/etc/ottla/node.properties
            - --set=advertised.listeners={{ include "ottla.advertised" . }}
            {{- if $secure }}
            {{- range include "ottla.serviceNames" . | splitList "," }}
            - --name={{ . }}
            {{- end }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            # These are for the commands that kubectl exec runs.
            - name: OTTLA_BOOTSTRAP
              value: $(POD_NAME).{{ include "ottla.domain" . }}:9092
            {{- if $secure }}
            - name: OTTLA_COMMAND_CONFIG
              value: /etc/ottla/admin.properties
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: kafka, containerPort: 9092}
            {{- if not $secure }}
            - {name: controller, containerPort: 9093}
            {{- end }}
            {{- if .Values.external.addresses }}
            - {name: external, containerPort: 9094}
            {{- end }}
            - {name: registry, containerPort: 8081}
            - {name: metrics, containerPort: 9404}
          livenessProbe:
            httpGet: {path: /health/live, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ottla}
            - {name: config, mountPath: /etc/ottla, readOnly: true}
            {{- if $secure }}
            - {name: secrets, mountPath: /etc/ottla-secrets, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- if $secure }}
        - name: secrets
          secret: {secretName: {{ include "ottla.secret" . | quote }}}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
