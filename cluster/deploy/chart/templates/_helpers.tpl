{{- define "ottla.name" -}}
{{ .Release.Name }}{{ if not (contains "ottla" .Release.Name) }}-ottla{{ end }}
{{- end }}

{{- define "ottla.selector" -}}
app.kubernetes.io/name: ottla
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ottla.labels" -}}
{{ include "ottla.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- /* The domain of the pods' own names. */}}
{{- define "ottla.domain" -}}
{{ include "ottla.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- /* All names of the Service at which clients begin, with commas. */}}
{{- define "ottla.serviceNames" -}}
{{- $name := include "ottla.name" . }}
{{- $long := printf "%s.%s" $name .Release.Namespace -}}
{{ $name }},{{ $long }},{{ $long }}.svc,{{ $long }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "ottla.secret" -}}
{{ .Values.secure.existingSecret | default (include "ottla.name" .) }}
{{- end }}

{{- /* The value of advertised.listeners. Kubernetes replaces $(NAME) in a pod's arguments, and the node reads the file. */}}
{{- define "ottla.advertised" -}}
{{- $host := printf "$(POD_NAME).%s" (include "ottla.domain" .) -}}
{{ ternary "SASL_SSL" "PLAINTEXT" .Values.secure.enabled }}://{{ $host }}:9092
{{- if .Values.external.addresses }},EXTERNAL://${file:/etc/ottla/addresses.properties:$(POD_INDEX)}{{ end }}
{{- if not .Values.secure.enabled }},CONTROLLER://{{ $host }}:9093{{ end }}
{{- end }}

{{- /* The file node.properties, which is the same for all pods. */}}
{{- define "ottla.properties" -}}
{{- $secure := .Values.secure.enabled }}
{{- $domain := include "ottla.domain" . }}
{{- $protocol := ternary "SASL_SSL" "PLAINTEXT" $secure }}
{{- $listeners := list (printf "%s://0.0.0.0:9092" $protocol) }}
{{- $protocols := list (printf "%s:%s" $protocol $protocol) }}
{{- if .Values.external.addresses }}
  {{- $listeners = append $listeners "EXTERNAL://0.0.0.0:9094" }}
  {{- $protocols = append $protocols (printf "EXTERNAL:%s" $protocol) }}
{{- end }}
{{- if not $secure }}
  {{- $listeners = append $listeners "CONTROLLER://0.0.0.0:9093" }}
  {{- $protocols = append $protocols "CONTROLLER:PLAINTEXT" }}
{{- end }}
{{- $voters := list }}
{{- range until 3 }}
  {{- $voters = append $voters (printf "%s-%d.%s:%d" (include "ottla.name" $) . $domain (ternary 9092 9093 $secure)) }}
{{- end }}

{{- $own := dict "node.id" "${env:POD_INDEX}" "log.dirs" "/var/lib/ottla/data" }}
{{- $_ := set $own "listeners" (join "," $listeners) }}
{{- $_ = set $own "listener.security.protocol.map" (join "," $protocols) }}
{{- $_ = set $own "ottla.metrics.listener" "0.0.0.0:9404" }}
{{- if $secure }}
  {{- $_ = set $own "ottla.bootstrap.secret.file" "/etc/ottla-secrets/bootstrap-secret" }}
  {{- $_ = set $own "ottla.admin.password.file" "/etc/ottla-secrets/admin-password" }}
{{- else }}
  {{- $_ = set $own "ottla.insecure.listeners" "true" }}
{{- end }}
{{- $defaults := dict "ottla.schema.registry.listener" "0.0.0.0:8081" "ottla.http.host.names" (include "ottla.serviceNames" .) }}
{{- if ge (int .Values.replicas) 3 }}
  {{- $_ = set $own "controller.quorum.bootstrap.servers" (join "," $voters) }}
  {{- $_ = set $defaults "min.insync.replicas" "2" }}
{{- end }}

{{- $reserved := splitList " " "advertised.listeners broker.id log.dir process.roles controller.listener.names controller.quorum.voters controller.quorum.bootstrap.servers ottla.join ottla.secure ottla.bootstrap.secret.file" }}
{{- range $name, $value := .Values.settings }}
  {{- if or (hasKey $own $name) (has $name $reserved) }}
    {{- fail (printf "settings: the chart decides %s; expects other settings" $name) }}
  {{- end }}
  {{- if or (kindIs "map" $value) (kindIs "slice" $value) (kindIs "invalid" $value) }}
    {{- fail (printf "settings: %s expects a string, a number or a boolean. With --set, write the dots of a name as \\." $name) }}
  {{- end }}
  {{- /* Helm would print a large number as 1e+09. */}}
  {{- $text := ternary (toString $value) (toJson $value) (kindIs "string" $value) }}
  {{- $_ = set $defaults $name ($text | replace "\\" "\\\\" | replace "\n" "\\n") }}
{{- end }}
{{- range $name, $value := merge $own $defaults }}
{{ $name }}={{ $value }}
{{- end }}
{{- end }}
