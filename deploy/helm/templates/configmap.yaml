apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "sluice.name" . }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
data:
  server.properties: | {{- include "sluice.serverProperties" . | nindent 4 }}
  admin.properties: | {{- include "sluice.adminProperties" . | nindent 4 }}
