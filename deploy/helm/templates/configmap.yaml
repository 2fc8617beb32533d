{{- $name := include "sluice.name" . }}
{{- /* Only pods of older charts read server.properties from here. It stays as it is until the rollout has replaced pod 0, the last. */}}
{{- $kept := "" }}
{{- if not (dig "metadata" "annotations" "sluice/server.properties" "" (lookup "v1" "Pod" .Release.Namespace (print $name "-0"))) }}
{{- $kept = dig "data" "server.properties" "" (lookup "v1" "ConfigMap" .Release.Namespace $name) | trim }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
data:
  server.properties: | {{- $kept | default (include "sluice.serverProperties" .) | nindent 4 }}
  admin.properties: | {{- include "sluice.adminProperties" . | nindent 4 }}
