# docs/guides/kubernetes.md shows how to use these values. values.schema.json checks them.

image:
  # Required: where you have pushed the image of deploy/Dockerfile.
  repository: ""
  # Default: the version of the chart's application.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of brokers. A pod's number is its node id. A single broker needs controllers: 1 too.
replicas: 3
# The first 1, 3 or 5 brokers are also controllers. This cannot change after the installation.
controllers: 3

# Sets broker.rack to the zone of each pod, so that the replicas of a partition are in different zones. Pods then prefer
# different zones, unless you set topologySpreadConstraints.
rack:
  enabled: false
  # A label of both pods and nodes. Kubernetes 1.35 and later copy this one from the node. A pod without it does not start.
  label: topology.kubernetes.io/zone

# Options of all brokers, such as `log.retention.hours: 24`. A change restarts the pods.
config: {}
# Further variables of the containers, in the form of Kubernetes. `config` can refer to them as ${env:NAME}.
env: []
# An existing service account of the pods, such as one with a role for the bucket of tiered storage.
serviceAccountName: ""
# Further volumes and where the containers mount them, in the form of Kubernetes: for example a shared directory for
# tiered storage, or the file of AWS_CA_BUNDLE.
volumes: []
volumeMounts: []

# One volume for each broker. Kubernetes does not let these values change after the installation.
storage:
  size: 20Gi
  # Default: the default class of the cluster.
  className: ""

# Encrypts all listeners with certificates from cert-manager, and lets nodes log in to each other with theirs.
# Brokers read renewed certificates without a restart.
tls:
  enabled: false

# Clients log in with SCRAM and need ACLs. Needs tls.enabled.
auth:
  enabled: false
  # A secret with the keys admin-password and metrics-token. The password must have no quotes or backslashes.
  # The secret sets it only in a new cluster.
  secretName: ""

# Without auth.enabled, a NetworkPolicy admits clients only from the namespace of the release. The HTTP port and the
# external listener stay reachable. With auth.enabled, there is a policy only if you set one of these values.
networkPolicy: {}
  # Other namespaces whose pods may use the brokers and the schema registry.
  # allowedNamespaces: [billing]
  # Policies add up, so set this to false if you have a stricter one of your own.
  # enabled: true

# Every broker serves a schema registry at port 8081, with the TLS and the logins of clients. It is not exposed outside of Kubernetes.
schemaRegistry:
  enabled: false

# One service for each broker, for clients outside of Kubernetes. {id} stands for the number of the broker.
external:
  enabled: false
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # The name under which clients reach a broker, such as kafka-{id}.example.com.
  host: ""
  # With LoadBalancer, the port of each broker.
  port: 9092
  # With NodePort, the port of broker 0. The others follow it, so the brokers can share a name.
  firstNodePort: 30092
  annotations: {}
  # With LoadBalancer, the subnets that may connect. Default: all.
  sourceRanges: []
  # An issuer of cert-manager for these names, as {name, kind}, such as one that clients already trust.
  # Default: the authority of this release.
  issuerRef: {}
  # Permits external access without auth.enabled. Everybody who reaches a broker can then do everything.
  allowAnonymous: false

# A broker uses about one core. A memory limit also counts the page cache, so there is none.
# If you set one, the broker sizes its buffers and workers to fit (docs/reference/limits.md).
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# With OnDelete, an upgrade restarts nothing, and a pod gets the new values when you delete it. This is for repairs.
updateStrategy: RollingUpdate
# A small Deployment that keeps a failed upgrade from spreading to other brokers. It needs a Role and access to the Kubernetes
# API, and has its own service account, so list registry credentials in image.pullSecrets.
rolloutController:
  # true, false, or auto: only on Kubernetes 1.37 and later, which need it. Pass --kube-version to `helm template`.
  enabled: auto
  # Replaces the default, which requests 10m of CPU and 64Mi of memory, with limits of 500m and 256Mi.
  resources: {}
  podLabels: {}
  podAnnotations: {}
# How long a broker may take to hand over its partitions and write everything to disk.
terminationGracePeriodSeconds: 120
clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# Default: brokers prefer different machines.
affinity: {}
topologySpreadConstraints: []

# The user of the image. Set runAsUser and fsGroup to null on a platform that chooses them.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
