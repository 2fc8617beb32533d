{{- $name := include "sluice.name" . }}
# Clients begin here.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  selector: {{- include "sluice.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 9092, targetPort: client }
    {{- if .Values.schemaRegistry.enabled }}
    - { name: registry, port: 8081, targetPort: registry }
    {{- end }}
---
# Gives each pod its name. Nodes need each other to become ready, and a broker leads partitions before it has caught up with all.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-pods
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "sluice.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 9092, targetPort: client }
    - { name: controller, port: 9093, targetPort: controller }
    - { name: internal, port: 9094, targetPort: internal }
    - { name: http, port: 8092, targetPort: http }
    {{- if .Values.schemaRegistry.enabled }}
    - { name: registry, port: 8081, targetPort: registry }
    {{- end }}
{{- $external := .Values.external }}
{{- range $id := until (ternary (int .Values.replicas) 0 $external.enabled) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $id }}-external
  labels: {{- include "sluice.labels" $ | nindent 4 }}
  annotations: {{ toJson $external.annotations | replace "{id}" (toString $id) }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "sluice.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $id }}
  ports:
    - name: external
      port: {{ $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $id }}
      {{- end }}
{{- end }}
