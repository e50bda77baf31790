# The name of the StatefulSet begins all other names. The default is the release's name if that
# contains "lance", and RELEASE-lance otherwise. An installed cluster cannot be renamed.
fullnameOverride: ""
# nameOverride takes the place of "lance" in the default name.
nameOverride: ""
clusterDomain: cluster.local

image:
  repository: lance
  # The default tag is the chart's version. A digest takes precedence over the tag.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# A cluster has 1 to 9 nodes. An upgrade adds, fills, drains and removes them.
nodes: 3

storage:
  size: 20Gi
  # An empty name selects the default StorageClass.
  className: ""

# A node chooses its threads and buffers from the limits.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {cpu: "2", memory: 1Gi}

placement:
  # With "required" no two pods share a machine; "preferred" suits a cluster of one machine.
  antiAffinity: required
  nodeSelector: {}
  nodeAffinity: {}
  tolerations: []
  priorityClassName: ""

# Pods and the replicas of each partition are spread over zones.
zones:
  label: topology.kubernetes.io/zone
  whenUnsatisfiable: ScheduleAnyway
  # Kubernetes 1.35 copies the standard label to pods. With fromNode, an init container reads any
  # label from the machine in any version, and the chart creates a ClusterRole that may get nodes.
  fromNode: false

# TLS protects clients and the links between nodes. Without existingSecret and certManager, a Job
# creates an authority and a certificate.
tls:
  enabled: true
  # Clients and nodes may also connect without TLS, while TLS is switched on or off.
  allowPlaintext: false
  # The Secret has the keys tls.crt, tls.key and ca.crt.
  existingSecret: ""
  certManager:
    enabled: false
    # The issuer must fill ca.crt. An example is {name: company-ca, kind: ClusterIssuer}.
    issuerRef: {}
  # The certificate also gets these DNS names and IP addresses.
  extraNames: []

auth:
  enabled: true
  # Clients without credentials may produce, consume and create topics, while they get credentials.
  allowAnonymous: false
  # The Secret has the token "admin" as "password", and the file of `lnc token create` as "tokens".
  # Without a name, a Job creates NAME-admin.
  existingSecret: ""
  # Pods of these namespaces log in with their service accounts, as
  # User:k8s:system:serviceaccount:NAMESPACE:NAME. A name may hold "*".
  serviceAccounts:
    namespaces: []
    # `kubectl get --raw /.well-known/openid-configuration` shows the issuer of a cluster.
    issuer: https://kubernetes.default.svc.cluster.local
    audience: lance
  # Each identity provider has the keys of [[auth.issuer]]: url, audience, prefix, require, ...
  # The NetworkPolicy lets the nodes reach port 443; other ports need networkPolicy.extraEgress.
  issuers: []

# Kafka's clients outside of Kubernetes reach all partitions through one address.
external:
  # The type is ClusterIP (for a port-forward), NodePort or LoadBalancer.
  type: ClusterIP
  # Clients connect to this host and port. With NodePort, the port is the node port.
  host: localhost
  port: 9092
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: Cluster
  # A node port or load balancer is refused unless TLS and authentication are required, or this is set.
  allowInsecure: false

# Further ports for clients, each with its own security. A listener needs name, port and protocol:
#   - name: partners                # up to 10 lowercase letters and digits
#     port: 9094
#     protocol: SASL_SSL            # or PLAINTEXT, SSL, SASL_PLAINTEXT
#     mechanisms: [SCRAM-SHA-512]
#     clientAuth: none              # or requested, required
#     tlsSecret: partners-tls       # tls.crt, tls.key, and ca.crt for clientAuth; default: the nodes' Secret
#     from: []                      # peers of the NetworkPolicy
#     # Without a host, the listener serves clients in Kubernetes. With {pod}, each pod gets a Service.
#     host: "{pod}.kafka.example.com"
#     type: LoadBalancer            # or ClusterIP (default), NodePort
#     servicePort: 443              # the port to which clients connect; default: port
#     annotations: {external-dns.alpha.kubernetes.io/hostname: "{pod}.kafka.example.com"}
#     # loadBalancerClass, loadBalancerSourceRanges and allowInsecure work as in external.
listeners: []

# `lnc apply` gets these lists after each install and upgrade, and they have the keys of its file.
topics: []
# A user is {name: shop}, whose password a Job puts into the Secret NAME-user-shop,
# or {name: shop, existingSecret: {name: my-secret, key: password}}.
users: []
acls: []
rules: []
quotas: []
apply:
  # What the lists do not name is deleted, for these kinds: topics, settings, users, acls, rules, quotas.
  prune: []
  # Pruning and other changes that can delete records, such as a shorter retention, need this consent.
  allowDeletion: false

update:
  # An upgrade fails when one step, such as the permission to stop a node, waits for this long.
  patienceSeconds: 180
  # Clients get this time to find a replaced pod before the next one stops.
  pauseSeconds: 5
  # Each upgrade ends with `lnc cluster balance`.
  balance: true
  # The value is the --interval of `lnc cluster balance`, such as 100ms. An empty one leaves its default.
  moveInterval: ""
  # A scale-down may leave topics with fewer replicas than they want.
  allowFewerReplicas: false

# When all nodes run this version, the cluster takes its data formats, and cannot go back.
finishUpgrade: ""

console:
  enabled: true
  readOnly: false
  hidePayloads: false
  # Nodes believe the X-Forwarded headers of these networks, such as those of an ingress controller.
  trustedProxies: []
  ingress:
    enabled: false
    className: ""
    host: ""
    # The path / would also publish /metrics and /groups, which need no login.
    path: /console
    tlsSecret: ""
    annotations: {}

# The console decodes Avro, Protobuf and JSON Schema with this schema registry.
registry:
  url: ""
  user: ""
  # The first Secret has the key password, and the second has ca.crt.
  passwordSecret: ""
  caSecret: ""

# Mirrors copy topics from Kafka or another LANCE. The source also needs networkPolicy.extraEgress.
mirror:
  # The Secret has NAME.toml or NAME.properties for each source, and the files that these name.
  credentialsSecret: ""
  # Links may connect to these hosts, addresses and networks. An empty list allows public addresses.
  targets: []

# Tiered storage keeps old segments, and the state of the cluster, in an S3 bucket.
remote:
  # The url has the form s3://BUCKET/PREFIX. Each cluster needs a prefix of its own.
  url: ""
  # The endpoint is the address of the S3 server, such as https://s3.eu-west-1.amazonaws.com.
  endpoint: ""
  region: us-east-1
  pathStyle: true
  # The endpoints may begin with http://.
  allowPlaintext: false
  # The Secret has the key ca.crt, which replaces the system's authorities for both endpoints.
  caSecret: ""
  # The Secret has the key credentials: a file with aws_access_key_id and aws_secret_access_key.
  credentialsSecret: ""
  # Instead of a Secret, the nodes exchange a token of their service account at stsEndpoint.
  webIdentity:
    stsEndpoint: ""
    roleArn: ""
    audience: sts.amazonaws.com
  # Each upload asks the store for this encryption: AES256, or aws:kms with an optional key.
  serverSideEncryption: ""
  kmsKeyId: ""
  # The cache for records from the bucket lies on the volume, and may take half of it at most.
  cacheSize: 1Gi
  # All topics are uploaded, so that the bucket can restore them.
  copyAll: false

monitoring:
  # A ServiceMonitor and a PrometheusRule need the Prometheus operator.
  serviceMonitor: false
  # Prometheus also reads a few series for each partition.
  partitions: true
  labels: {}
  # The alert rules come from a file: --set-file monitoring.rules=config/alerts.yml
  rules: ""

networkPolicy:
  enabled: true
  # The lists have peers of a NetworkPolicy. Where authentication is required, an empty list of clients
  # admits all namespaces; otherwise it admits this one and those with the label lance.clients=true.
  clients: []
  metrics:
    - namespaceSelector: {matchLabels: {lance.metrics: "true"}}
  console:
    - namespaceSelector: {matchLabels: {lance.console: "true"}}
  # Nodes reach the port of registry.url at these peers, or anywhere if the list is empty.
  registry: []
  # Nodes reach the ports of the bucket's endpoints at these peers, or anywhere if the list is empty.
  remote: []
  # Mirrors, and tees to other clusters and services, need further egress rules.
  extraEgress: []

# Further settings of lance.toml go here by section, such as {kafka: {num_partitions: 6}}.
config: {}

podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1992
  runAsGroup: 1992
  fsGroup: 1992
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
# OpenShift assigns the user and the groups. The chart omits them where it finds OpenShift's API,
# and with this value.
openshift: false

jobs:
  # The Jobs run in the image of the nodes. Nodes of version 0.3.0 need a newer image here.
  image: ""
  podLabels: {}
  podAnnotations: {}
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {cpu: "1", memory: 256Mi}
