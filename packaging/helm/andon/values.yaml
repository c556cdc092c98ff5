# Required: the image that you built from packaging/Dockerfile, with its tag.
image: ""
imagePullSecrets: []

database:
  # The Secret, and the key in it, with the PostgreSQL URL.
  secret: andon-database
  key: uri
  # A Secret, and the key in it, with a PostgreSQL password file. Use it instead of a password in the URL if the
  # password is rotated, because control planes then follow the Secret without a restart.
  passfile: {secret: "", key: pgpass}

# Your ClickHouse database, which keeps request records when pods are replaced. See docs/operations/clickhouse.md.
clickhouse:
  # A URL without the password, such as https://andon@clickhouse:8443/andon. By default, records stay on the gateways.
  url: ""
  # The Secret, and the key in it, with the password. Only control planes get it, and they also start without it.
  secret: andon-clickhouse
  key: password
  # How long ClickHouse keeps records. The default is 90d.
  keep: ""

# A Secret with the keys store-key, join-secret and operator-token, each with at least 32 random letters and digits.
# operator-token starts with op_. By default, the chart generates the Secret. Provide your own if you use
# "helm template" or Argo CD, which would generate different keys every time.
existingSecret: ""

control:
  replicas: 2
  # Settings for the section "control" of andon.yaml. If bus lists your own NATS servers, gateways also get bus, token
  # and bus_client, so give them the variables and files that those settings name.
  # Set url to the https:// address at which your team opens the console, because links in alerts lead there.
  config: {}
  # A Secret whose keys become environment variables, which config can use as ${NAME}.
  envSecret: ""
  # Secrets to mount at /etc/andon-secrets/NAME, such as the database's CA certificate.
  secretMounts: []
  # These work like the gateways' settings below.
  serviceAccount: {create: null, name: "", annotations: {}, mountToken: false}
  # The namespaces in which Kubernetes actuators may scale workloads. The control planes then get their token.
  actuatorNamespaces: []
  # More RBAC rules for those namespaces, such as get and patch on an actuator's pause objects.
  actuatorRules: []
  # "Memory and disk" in docs/operations/gateways.md says when to request more.
  resources:
    requests: {cpu: 250m, memory: 512Mi}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

gateway:
  # Use null if an autoscaler sets the number.
  replicas: 2
  # Settings for the section "gateway" of andon.yaml. Set hooks, or models with upstreams, ext_proc or guardrail.
  # Set bus only if gateways reach your NATS servers at other addresses than those in control.config.bus.
  config: {}
  # A Secret with your providers' API keys, which config can use as ${NAME}. Only gateways get it.
  envSecret: ""
  # Secrets to mount at /etc/andon-secrets/NAME, such as one with the key_file of an upstream.
  secretMounts: []
  # A Secret of type kubernetes.io/tls. Without one, applications reach the gateways over plain HTTP.
  tlsSecret: ""
  serviceType: ClusterIP
  # Gives each gateway a volume, so that its request history and transcripts survive a rolling update. Turn it on if you
  # record transcripts. The gateways then form a StatefulSet.
  persistence:
    enabled: false
    # Leave room beyond config.record.disk (1GiB) and config.record.transcripts.disk (10GiB).
    size: 16Gi
    # The default is the cluster's default class.
    storageClass: ""
  # How long a stopping pod accepts requests, and how long they may then take to finish.
  shutdownDelaySeconds: 10
  drainTimeoutSeconds: 60
  serviceAccount:
    # Whether the chart creates the account. By default it does, unless you set name. An upgrade keeps the account
    # that the pods already use, unless you set annotations.
    create: null
    # The default is RELEASE-gateway.
    name: ""
    # These link the account to a cloud identity.
    annotations: {}
    # Mounts the token for the Kubernetes API. Workload identities on EKS, GKE and AKS do not need it.
    mountToken: false
  # Add limits: {memory: 1Gi}, or see "Memory and disk" in docs/operations/gateways.md. A gateway buffers requests in a
  # quarter of its limit, or in 256MiB if it has none. To choose another budget, set config.max_buffered.
  resources:
    requests: {cpu: 250m, memory: 512Mi}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# Runs Envoy in front of the gateways, to keep each agent session on one gateway. Applications keep their address.
router:
  enabled: false
  # The image needs bash.
  image: envoyproxy/envoy:v1.40.2
  replicas: 2
  # Requests without a session header go to one gateway for each API key. Set this to spread them over all gateways.
  spreadWithoutSession: false
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  # How Prometheus verifies the control planes, whose certificate authority does not exist before their first start.
  controlTLSConfig: {insecureSkipVerify: true}

# Restricts incoming connections. The lists hold NetworkPolicy peers; an empty list admits nobody.
networkPolicy:
  enabled: false
  # Who may send requests to models. The default is this namespace.
  callers: [{podSelector: {}}]
  # Who may reach the port of gateway.config.ext_proc. The default is callers.
  envoy: null
  # Who may reach the console, the API, the metrics and the port for emergency orders.
  operators: []
