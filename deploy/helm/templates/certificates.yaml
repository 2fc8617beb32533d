{{- if .Values.tls.enabled }}
{{- $name := include "sluice.name" . }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $external := .Values.external }}
# Each release has its own authority, because whoever has a certificate of it can act as a node.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-authority
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $name }}-authority
  secretName: {{ $name }}-authority
  duration: 87600h
  # With a new key, nodes would not trust each other until all have new certificates.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  ca: { secretName: {{ $name }}-authority }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  commonName: sluice-node
  secretName: {{ $name }}-tls
  dnsNames:
    - "*.{{ include "sluice.podDomain" . }}"
    - {{ $name }}
    - {{ $service }}
    - {{ $service }}.svc
    - {{ $service }}.svc.{{ .Values.clusterDomain }}
    # For kubectl port-forward.
    - localhost
    {{- if and $external.enabled (not $external.issuerRef) }}
    {{- include "sluice.externalHosts" . | nindent 4 }}
    {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
  # A broker reads its key and certificate from one file, and again every minute.
  additionalOutputFormats: [{ type: CombinedPEM }]
  issuerRef: { name: {{ $name }} }
{{- if and $external.enabled $external.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-external
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-external-tls
  dnsNames: {{- include "sluice.externalHosts" . | nindent 4 }}
  privateKey: { encoding: PKCS8, rotationPolicy: Always }
  additionalOutputFormats: [{ type: CombinedPEM }]
  issuerRef: {{ toJson $external.issuerRef }}
{{- end }}
{{- end }}
