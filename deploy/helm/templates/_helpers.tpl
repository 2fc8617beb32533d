{{- define "sluice.name" -}}
{{ contains "sluice" .Release.Name | ternary .Release.Name (printf "%s-sluice" .Release.Name) }}
{{- end }}

{{/* The name of a pod in DNS is its own name, a dot, and this. */}}
{{- define "sluice.podDomain" -}}
{{ include "sluice.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "sluice.selector" -}}
app.kubernetes.io/name: sluice
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "sluice.labels" -}}
{{ include "sluice.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "sluice.clientProtocol" -}}
{{ if .Values.auth.enabled }}SASL_SSL{{ else if .Values.tls.enabled }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{/* What the nodes of a cluster must agree on. They could not talk to each other while a change of it rolls out. */}}
{{- define "sluice.fixedValues" -}}
controllers={{ .Values.controllers }},tls.enabled={{ .Values.tls.enabled }},auth.enabled={{ .Values.auth.enabled }}
{{- end }}

{{/* The names in external.host, as a list in YAML. */}}
{{- define "sluice.externalHosts" -}}
{{- $hosts := list }}
{{- range until (int .Values.replicas) }}
{{- $hosts = append $hosts (replace "{id}" (toString .) $.Values.external.host) }}
{{- end }}
{{- toYaml (uniq $hosts) }}
{{- end }}

{{/* Empty without racks. With --reuse-values, the values of an older chart have no `rack`. */}}
{{- define "sluice.rackLabel" -}}
{{ if (.Values.rack).enabled }}{{ .Values.rack.label | default "topology.kubernetes.io/zone" }}{{ end }}
{{- end }}

{{- define "sluice.updateStrategy" -}}
{{ .Values.updateStrategy | default "RollingUpdate" }}
{{- end }}

{{/* Empty unless Kubernetes replaces every outdated pod that is unavailable. See rollout-controller.cjs. */}}
{{- define "sluice.replacesUnavailablePods" -}}
{{ if semverCompare ">=1.37.0-0" .Capabilities.KubeVersion.Version }}true{{ end }}
{{- end }}

{{/* Empty if there is none. With --reuse-values, the values of an older chart have no `rolloutController`. */}}
{{- define "sluice.hasRolloutController" -}}
{{- $enabled := dig "enabled" "auto" (.Values.rolloutController | default dict) }}
{{- if eq (toString $enabled) "auto" }}
{{- $enabled = include "sluice.replacesUnavailablePods" . }}
{{- end }}
{{- if and $enabled (gt (int .Values.replicas) 1) }}true{{ end }}
{{- end }}

{{/* Changes with each upgrade that can start a rollout. */}}
{{- define "sluice.rolloutChecksum" -}}
{{ print (include "sluice.updateStrategy" .) (include "sluice.pod" .) | sha256sum }}
{{- end }}

{{/* Empty if there is none. With --reuse-values, the values of an older chart have no `networkPolicy`. */}}
{{- define "sluice.hasNetworkPolicy" -}}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if dig "enabled" (or (not .Values.auth.enabled) (hasKey $policy "allowedNamespaces")) $policy }}true{{ end }}
{{- end }}
