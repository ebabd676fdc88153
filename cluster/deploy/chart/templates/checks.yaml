{{- /* Values that cannot work, beyond what values.schema.json can say. */}}
{{- $name := include "ottla.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $external := .Values.external }}

{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" $name) }}
  {{- fail (printf "the release's name: %s is to name pods and Services; expects a letter first, no dot, and at most 50 characters" $name) }}
{{- end }}
{{- if eq $replicas 2 }}
  {{- fail "replicas: a cluster of two nodes does not survive the failure of either; expects 1, or at least 3" }}
{{- end }}
{{- if and .Values.secure.existingSecret (not .Values.secure.enabled) }}
  {{- fail "secure.existingSecret: only a secure cluster has secrets; expects secure.enabled" }}
{{- end }}
{{- range $setting, $value := .Values.settings }}
  {{- if and (regexMatch "(replication\\.factor|min\\.insync\\.replicas|min\\.isr)$" $setting) (gt (int $value) $replicas) }}
    {{- fail (printf "settings: %s is %v; expects at most the number of replicas, %d" $setting $value $replicas) }}
  {{- end }}
{{- end }}

{{- if $external.addresses }}
  {{- if ne (len $external.addresses) $replicas }}
    {{- fail (printf "external.addresses: expects one for each of the %d pods" $replicas) }}
  {{- end }}
  {{- if not (or .Values.secure.enabled $external.allowPlaintext) }}
    {{- fail "external.addresses: everybody who reaches them could read and write; expects secure.enabled, or external.allowPlaintext" }}
  {{- end }}
  {{- $ports := list }}
  {{- range $external.addresses }}
    {{- $port := splitList ":" . | last | int }}
    {{- if gt $port 65535 }}
      {{- fail (printf "external.addresses: %s; expects a port up to 65535" .) }}
    {{- end }}
    {{- if and (eq $external.type "NodePort") (or (lt $port 30000) (gt $port 32767) (has $port $ports)) }}
      {{- fail (printf "external.addresses: %s; expects a node port of its own, from 30000 to 32767" .) }}
    {{- end }}
    {{- $ports = append $ports $port }}
  {{- end }}
{{- end }}

{{- /* Only helm install and helm upgrade see what is installed. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if ne (dig "metadata" "annotations" "ottla/secure" "" .) (toString $.Values.secure.enabled) }}
    {{- fail "secure.enabled: a cluster cannot change between plaintext and secure; expects the value of the installation" }}
  {{- end }}
  {{- if and (ge (int .spec.replicas) 3) (lt $replicas 3) }}
    {{- fail "replicas: the quorum would lose its majority; expects at least 3" }}
  {{- end }}
{{- end }}
