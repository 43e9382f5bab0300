# See docs/guides/kubernetes.md for procedures and examples. An unknown value is an error.

# Number of nodes. Drain and decommission the last node before you lower it.
replicas: 1
# Whether that many empty nodes may start a new cluster. If false, they can only join one.
bootstrap: true
# Name of the StatefulSet and the Service. Default: the release's name, followed by "-partstore"
# unless it contains that word. Do not change it later: the claims are named after it.
# The headless Service has the suffix "-peers".
fullnameOverride: ""
# Labels for every resource and pod, but not for the claims.
commonLabels: {}

image:
  # Push the image to your own registry, and name it here.
  repository: partstore
  # Default: the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The Secret with secret_access_key, cluster_secret, sealing_keys and admin_token.
# You create it, so that no run of Helm can replace a key. Pods stay in ContainerCreating until
# it exists. Default: the name of the StatefulSet.
existingSecret: ""
root:
  accessKeyId: root
  # Another Secret with the root access key. It replaces accessKeyId and secret_access_key.
  # A secret under 16 bytes also needs settings.allow_short_secrets.
  existingSecret: ""
  accessKeyIdKey: rootUser
  secretAccessKeyKey: rootPassword

# Kubernetes does not let you change these on an existing StatefulSet. To grow a volume, edit its claim.
persistence:
  size: 100Gi
  # Default: the cluster's default class. "-" selects volumes without a class.
  storageClass: ""
  # Volumes per node, each of that size. Each must be a separate physical drive.
  # They are mounted at /data, /drive1, /drive2 and so on.
  drives: 1
  # A claim to use instead, for one node with one drive.
  existingClaim: ""
  # Annotations of the claims.
  annotations: {}

# Settings of partd, such as {scheme: 4+2}: docs/reference/configuration.md. Secrets, and the
# paths, ports and cluster addresses that the chart manages, are refused. A cluster setting
# here overrides "partctl config set", as do the domains that the ingresses set.
settings: {}
# The provisioning document, as a map or as text: docs/reference/provisioning.md.
# After you change only a secret, restart the pods. Helm converts unquoted names such as
# 007 and off: quote them, or use --set-file provisioning=provision.yaml.
provisioning:

tls:
  # A Secret of type kubernetes.io/tls. When set, the nodes serve HTTPS, and load renewed
  # certificates without a restart. Some Ingress controllers need an annotation to connect with HTTPS.
  existingSecret: ""

# The Service for clients. It also has the console's port, 9001, but only with the type ClusterIP.
service:
  type: ClusterIP
  # The S3 port, and its port on the machines. With 0, Kubernetes chooses that.
  port: 9000
  nodePort: 0
  annotations: {}
# A separate Service for the console, with the suffix "-console". ingress.console turns it on if it needs it.
consoleService:
  enabled: false
  type: ClusterIP
  port: 9001
  nodePort: 0
  annotations: {}

# Admits only the nodes to their peer ports, and only the chart's own pods to the admin port. Both lists
# take entries such as {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}.
networkPolicy:
  enabled: false
  # Who may use S3, QingStor, the console and websites, including your Ingress controller. Default: everyone.
  clients: []
  # Who else may use the admin port, such as Prometheus.
  admin: []

# Serve published buckets on port 9002. ingress.website also turns this on. Without an Ingress,
# set settings.website_domains too.
website:
  enabled: false

# The chart derives s3_url and console_url from the hosts, with https if there is a tlsSecret. If TLS
# ends elsewhere, set https. A NetworkPolicy must allow ports 9000 and 9001 from the controller.
# With parentRefs, such as [{name: public}], the chart creates a Gateway API HTTPRoute instead of an Ingress.
# With its defaults, ingress-nginx fails large uploads and long headers: see docs/guides/kubernetes.md#ingress.
ingress:
  s3:
    enabled: false
    host: ""
    # Also route BUCKET.host, and set base_domains.
    virtualHosts: false
    className: ""
    annotations: {}
    tlsSecret: ""
    https: false
    parentRefs: []
  console:
    enabled: false
    host: ""
    # Such as /console. It needs no rewrite rule.
    path: /
    className: ""
    annotations: {}
    tlsSecret: ""
    https: false
    parentRefs: []
  website:
    enabled: false
    # Sites are served at BUCKET.host.
    host: ""
    # Custom domains of sites.
    extraHosts: []
    className: ""
    annotations: {}
    tlsSecret: ""
    https: false
    parentRefs: []

# Both need the Prometheus Operator. The job is named NAMESPACE/NAME, and the alerts cover only that
# job. Without the operator, scrape the admin port of every endpoint of the headless Service.
metrics:
  # Needs two more keys in existingSecret: metrics_token, and admin_tokens, a tokens file that gives
  # that token the role metrics.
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

# Scheduled backups. A NetworkPolicy must allow port 7073 from their pods.
backup:
  # The claim of the backup volume. Setting it turns backups on. After you remove it, run "partctl backup schedule --off".
  existingClaim: ""
  # 1, 2, 3, 4, 6, 8, 12, 24, or 168 for every Sunday.
  everyHours: 24
  # The hour of one of the runs, in the time zone of Kubernetes.
  hour: 4
  # How many backups to keep. With 0, as many as before, and at first 7.
  keep: 0
  resources:
    requests: {cpu: 250m, memory: 256Mi}

# Lets Kubernetes evict only one node at a time, and none while a lost volume is rebuilt.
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

# "helm upgrade" first runs a Job that checks the cluster, and changes nothing if a check fails.
# Skip a check for one upgrade only, with --set. A NetworkPolicy must allow port 7073 from the Job.
skipUpgradeChecks:
  # Upgrade although health is not ok. Kubernetes may then stop a node while another is down.
  health: false
  # Lower replicas although the last nodes are not decommissioned. This can make objects unreadable.
  scaleDown: false
  # Change the image without holding the cluster version. You then cannot roll back.
  hold: false
argocd:
  # Run the same checks before each sync. Argo CD renders the chart without them otherwise.
  hooks: false

# RollingUpdate or OnDelete.
updateStrategy: RollingUpdate
# Time for a restarted node to catch up before the next one stops.
minReadySeconds: 30
# Must exceed drain_timeout by more than 5 seconds.
terminationGracePeriodSeconds: 40

# Set no CPU limit: throttling causes leader elections.
resources:
  requests: {cpu: "1", memory: 1Gi}

# These meet the restricted Pod Security Standard. If your platform assigns user IDs, set runAsUser,
# runAsGroup and fsGroup to null.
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

# Default: the name of the StatefulSet if the chart creates the account, and otherwise the namespace's default account.
serviceAccountName: ""
serviceAccount:
  create: false
  annotations: {}
# Needed to use Kubernetes as an OIDC provider.
automountServiceAccountToken: false
podLabels: {}
podAnnotations: {}
# Use these for the secrets and files that provisioning refers to.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
