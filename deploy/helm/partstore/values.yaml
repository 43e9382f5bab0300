# See docs/guides/kubernetes.md for the procedures, and docs/reference/helm.md for examples.

# Number of nodes. Drain and decommission the last node before you lower it.
replicas: 1
# Whether that many empty nodes may start a new cluster. If false, they can only join one.
bootstrap: true
# Name of the StatefulSet and the Service. Default: the release's name, followed by "-partstore"
# unless it contains that word. Do not change it later: the claims are named after it.
fullnameOverride: ""

image:
  # Push the image to your own registry, and name it here.
  repository: partstore
  # Default: the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The Secret with secret_access_key, cluster_secret, sealing_keys and admin_token.
# You must create it. Default: the name of the StatefulSet.
existingSecret: ""
root:
  accessKeyId: root
  # Another Secret with the root access key. It replaces accessKeyId and secret_access_key.
  existingSecret: ""
  accessKeyIdKey: rootUser
  secretAccessKeyKey: rootPassword

# Kubernetes does not let you change these on an existing StatefulSet.
persistence:
  size: 100Gi
  # Default: the cluster's default class. "-" selects volumes without a class.
  storageClass: ""
  # Volumes per node, each of that size. Each must be a separate physical drive.
  drives: 1
  # A claim to use instead, for one node with one drive.
  existingClaim: ""

# Settings of partd, such as {scheme: 4+2}: docs/reference/configuration.md.
settings: {}
# The provisioning document, as a map or as text: docs/reference/provisioning.md.
# Raise its revision when you change an item.
provisioning:

tls:
  # A Secret of type kubernetes.io/tls. When set, the nodes serve HTTPS.
  existingSecret: ""

service:
  type: ClusterIP
  annotations: {}

# Serve published buckets on port 9002. ingress.website also turns this on.
website:
  enabled: false

ingress:
  s3:
    enabled: false
    host: ""
    # Also route BUCKET.host.
    virtualHosts: false
    className: ""
    annotations: {}
    tlsSecret: ""
  console:
    enabled: false
    host: ""
    # Such as /console.
    path: /
    className: ""
    annotations: {}
    tlsSecret: ""
  website:
    enabled: false
    # Sites are served at BUCKET.host.
    host: ""
    # Custom domains of sites.
    extraHosts: []
    className: ""
    annotations: {}
    tlsSecret: ""

# Both need the Prometheus Operator.
metrics:
  # Needs the keys metrics_token and admin_tokens in existingSecret.
  serviceMonitor:
    enabled: false
    labels: {}
    interval: 15s
    # Required with tls.existingSecret.
    tlsConfig: {}
  # The alerts. Needs serviceMonitor.
  prometheusRule:
    enabled: false
    labels: {}

# Lets Kubernetes evict only one node at a time.
podDisruptionBudget:
  enabled: true
# required, preferred or none. Two nodes on one machine fail together.
antiAffinity: required
# A podAntiAffinity here replaces the one of antiAffinity.
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""

# RollingUpdate or OnDelete.
updateStrategy: RollingUpdate
# Time for a restarted node to catch up before the next one stops.
minReadySeconds: 30
# Must exceed drain_timeout by more than 5 seconds.
terminationGracePeriodSeconds: 40

# Set no CPU limit: throttling causes leader elections.
resources:
  requests: {cpu: "1", memory: 1Gi}

# These meet the restricted Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

serviceAccountName: ""
# Needed to use Kubernetes as an OIDC provider.
automountServiceAccountToken: false
podLabels: {}
podAnnotations: {}
# Use these for the secrets and files that provisioning refers to.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
