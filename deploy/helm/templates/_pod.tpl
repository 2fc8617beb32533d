{{/* The pod of a broker. Each change of it starts a rollout. */}}
{{- define "sluice.pod" -}}
{{- $name := include "sluice.name" . }}
{{- $scheme := .Values.tls.enabled | ternary "HTTPS" "HTTP" }}
{{- $hasExternalCertificate := and .Values.external.enabled .Values.external.issuerRef }}
{{- $rackLabel := include "sluice.rackLabel" . -}}
metadata:
  labels: {{- merge (include "sluice.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  annotations:
    # Part of the pod, so that a broker that restarts does not get options that have yet to pass the rollout.
    sluice/server.properties: | {{- include "sluice.serverProperties" . | nindent 6 }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # A service named kafka would add variables such as KAFKA_PORT, which a broker reads as options.
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- range $field := list "serviceAccountName" "nodeSelector" "tolerations" "priorityClassName" "topologySpreadConstraints" "affinity" }}
  {{- with get $.Values $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- if not .Values.affinity }}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{- include "sluice.selector" . | nindent 16 }}
  {{- end }}
  {{- if and $rackLabel (not .Values.topologySpreadConstraints) }}
  topologySpreadConstraints:
    - topologyKey: {{ $rackLabel }}
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "sluice.selector" . | nindent 10 }}
  {{- end }}
  containers:
    - name: sluice
      image: "{{ required "Set image.repository to where you have pushed the image." .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      # With `command`, the image's entry point would not run, which passes on signals.
      args:
        - sh
        - -ec
        - | {{- include "sluice.startScript" . | nindent 10 }}
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef: { fieldPath: metadata.name }
        {{- if $rackLabel }}
        - name: RACK
          valueFrom:
            fieldRef: { fieldPath: "metadata.labels['{{ $rackLabel }}']" }
        {{- end }}
        - name: SLUICE_BROKERS
          value: $(POD_NAME).{{ include "sluice.podDomain" . }}:9092
        - name: SLUICE_COMMAND_CONFIG
          value: /mnt/config/admin.properties
        {{- if .Values.auth.enabled }}
        - name: ADMIN_PASSWORD
          valueFrom:
            secretKeyRef: { name: {{ quote .Values.auth.secretName }}, key: admin-password }
        - name: METRICS_TOKEN
          valueFrom:
            secretKeyRef: { name: {{ quote .Values.auth.secretName }}, key: metrics-token }
        {{- end }}
        {{- with .Values.env }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        - { name: client, containerPort: 9092 }
        - { name: controller, containerPort: 9093 }
        - { name: internal, containerPort: 9094 }
        - { name: http, containerPort: 8092 }
        {{- if .Values.schemaRegistry.enabled }}
        - { name: registry, containerPort: 8081 }
        {{- end }}
        {{- if .Values.external.enabled }}
        - { name: external, containerPort: 9095 }
        {{- end }}
      startupProbe:
        exec:
          command:
            - node
            - --eval
            - | {{- .Files.Get "startup-probe.cjs" | trim | nindent 14 }}
            - {{ lower $scheme }}://{{ $name }}-{id}.{{ include "sluice.podDomain" . }}:8092
        periodSeconds: 5
        timeoutSeconds: 20
        # A restart does not help a broker that waits for others.
        failureThreshold: 1000000
      # Updates and the disruption budget wait for this probe, so the next broker stops only when this one has caught up.
      readinessProbe:
        httpGet: { path: /health/caught-up, port: http, scheme: {{ $scheme }} }
        periodSeconds: 2
        timeoutSeconds: 5
        # Gives the rollout controller a few seconds between the startup probe and readiness.
        successThreshold: 4
        failureThreshold: 6
      livenessProbe:
        httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: 12
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /var/lib/kafka/data }
        - { name: config, mountPath: /mnt/config, readOnly: true }
        {{- if .Values.tls.enabled }}
        - { name: tls, mountPath: /mnt/tls, readOnly: true }
        {{- end }}
        {{- if $hasExternalCertificate }}
        - { name: external-tls, mountPath: /mnt/external-tls, readOnly: true }
        {{- end }}
        {{- with .Values.volumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - name: config
      projected:
        sources:
          - configMap:
              name: {{ $name }}
              items: [{ key: admin.properties, path: admin.properties }]
          - downwardAPI:
              items:
                - path: server.properties
                  fieldRef: { fieldPath: "metadata.annotations['sluice/server.properties']" }
    {{- if .Values.tls.enabled }}
    - name: tls
      secret: { secretName: {{ $name }}-tls }
    {{- end }}
    {{- if $hasExternalCertificate }}
    - name: external-tls
      secret: { secretName: {{ $name }}-external-tls }
    {{- end }}
    {{- with .Values.volumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
