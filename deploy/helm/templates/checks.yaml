{{- /* The rules that values.schema.json cannot express, or not with a remedy. */}}
{{- $name := include "sluice.name" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,46}$" $name) }}
{{- fail "The name of the release must begin with a letter, and have no dots and at most 40 characters." }}
{{- end }}
{{- with .Values }}
{{- if lt (int .replicas) (int .controllers) }}
{{- fail "replicas must be at least controllers. For a single broker, install with controllers=1." }}
{{- end }}
{{- if and .auth.enabled (not (and .tls.enabled .auth.secretName)) }}
{{- fail "auth.enabled needs tls.enabled and auth.secretName." }}
{{- end }}
{{- if .external.enabled }}
{{- if not (or .auth.enabled .external.allowAnonymous) }}
{{- fail "With external.enabled, everybody who reaches a broker could do everything. Set auth.enabled, or external.allowAnonymous." }}
{{- end }}
{{- if or (not .external.host) (and (eq .external.type "LoadBalancer") (not (contains "{id}" .external.host))) }}
{{- fail "Set external.host. With LoadBalancer, each broker needs its own name, such as kafka-{id}.example.com." }}
{{- end }}
{{- if and .external.issuerRef (not .tls.enabled) }}
{{- fail "external.issuerRef needs tls.enabled." }}
{{- end }}
{{- if and .external.sourceRanges (ne .external.type "LoadBalancer") }}
{{- fail "external.sourceRanges works only with the type LoadBalancer." }}
{{- end }}
{{- end }}
{{- $own := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "log.dir" }}
{{- range splitList "\n" (include "sluice.ownOptions" $) }}
{{- $own = append $own (first (splitList "=" .)) }}
{{- end }}
{{- range keys .config }}
{{- if has . $own }}
{{- fail (printf "The chart sets %s itself. Remove it from config." .) }}
{{- end }}
{{- end }}
{{- range $option, $value := .config }}
{{- if and (kindIs "float64" $value) (or (ge $value 9007199254740992.0) (le $value -9007199254740992.0)) }}
{{- fail (printf "Helm rounds numbers as large as that of %s. Put it in quotes." $option) }}
{{- end }}
{{- end }}
{{- end }}
{{- $installed := dig "metadata" "annotations" "sluice/fixed-values" "" (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- if and $installed (ne $installed (include "sluice.fixedValues" .)) }}
{{- fail (printf "The cluster was installed with %s, which cannot change. Give the same values as before." $installed) }}
{{- end }}
{{- /* A running cluster may have clients in other namespaces, which a new policy would cut off. */}}
{{- if and (include "sluice.hasNetworkPolicy" .) (not .Values.networkPolicy) (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- if not (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace $name) }}
{{- fail (printf "This release has no authentication, so the chart adds a NetworkPolicy that admits clients only from the namespace %s. List the namespaces of other clients with --set 'networkPolicy.allowedNamespaces={a,b}', or confirm that there are none with --set networkPolicy.enabled=true. If you have a policy of your own, use --set networkPolicy.enabled=false." .Release.Namespace) }}
{{- end }}
{{- end }}
