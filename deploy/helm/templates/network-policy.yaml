{{- if include "sluice.hasNetworkPolicy" . }}
{{- $name := include "sluice.name" . }}
{{- $policy := .Values.networkPolicy | default dict }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "sluice.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The other brokers, and clients in this namespace.
    - from:
        - podSelector: {}
    {{- with $policy.allowedNamespaces }}
    - from:
        - namespaceSelector:
            matchExpressions:
              - { key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }} }
      ports:
        - { port: 9092 }
        {{- if $.Values.schemaRegistry.enabled }}
        - { port: 8081 }
        {{- end }}
    {{- end }}
    # From anywhere: metrics and health checks, and the listener that is exposed on purpose.
    - ports:
        - { port: 8092 }
        {{- if .Values.external.enabled }}
        - { port: 9095 }
        {{- end }}
{{- end }}
