# The values switch on every part of the chart that is off by default.
image: {repository: "registry.example:5000/lance", pullSecrets: [{name: registry}]}
nodes: 5
storage: {size: 1Ti, className: fast}
placement:
  antiAffinity: preferred
  nodeSelector: {disk: nvme}
  tolerations: [{key: brokers, operator: Exists}]
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: Exists}]}]
zones: {fromNode: true, label: example.com/rack, whenUnsatisfiable: DoNotSchedule}
tls:
  certManager: {enabled: true, issuerRef: {name: company, kind: ClusterIssuer}}
  extraNames: [192.0.2.9]
external:
  type: LoadBalancer
  host: kafka.example.com
  annotations: {example.com/internal: "true"}
  loadBalancerClass: example.com/balancer
  loadBalancerSourceRanges: [192.0.2.0/24]
  externalTrafficPolicy: Local
listeners:
  - {name: plain, port: 9093, protocol: PLAINTEXT}
  - name: partners
    port: 9094
    protocol: SASL_SSL
    mechanisms: [PLAIN]
    type: LoadBalancer
    host: "{pod}.example.com"
    servicePort: 443
    annotations: {example.com/host: "{pod}.example.com"}
topics:
  - {name: orders, partitions: 6, replicas: 3, max_bytes: 10000000000}
  - {name: shop.state, settings: {cleanup.policy: compact, delete.retention.ms: 604800000}}
users:
  - name: shop-eu
  - name: Shop_EU
  - {name: billing, existingSecret: {name: mine, key: word}}
acls: [{principal: "User:billing", operations: [read], resource: topic, name: orders}]
rules: [{identity: "token:shop-eu", rights: [produce], topics: ["shop*"]}]
quotas: [{identity: "token:billing", fetch: 10MiB}]
apply: {prune: [acls, quotas], allowDeletion: true}
console:
  readOnly: true
  hidePayloads: true
  trustedProxies: [10.0.0.0/8, 192.0.2.7]
  ingress: {enabled: true, className: edge, host: ops.example.com, path: /lance/, tlsSecret: ops}
registry: {url: "https://schemas.shop:8444/apis/ccompat/v7", user: lance, passwordSecret: schemas, caSecret: schemas-ca}
remote:
  url: s3://lance/shop
  endpoint: https://s3.shop:9000
  webIdentity: {stsEndpoint: "https://sts.example.com", roleArn: "arn:aws:iam::123456789012:role/lance"}
  serverSideEncryption: "aws:kms"
  kmsKeyId: alias/lance
  cacheSize: 1.5Gi
  copyAll: true
monitoring: {serviceMonitor: true, labels: {release: prometheus}}
networkPolicy:
  clients: [{namespaceSelector: {matchLabels: {team: shop}}}]
  registry: [{namespaceSelector: {matchLabels: {team: shop}}}]
  extraEgress: [{ports: [{port: 8443}]}]
config:
  node: {drain_timeout_ms: 60000}
  kafka: {auto_create: false}
  retention: {max_bytes: 50000000000}
  disk: {warn: 0.8}
podLabels: {team: data}
podAnnotations: {example.com/owner: data}
jobs: {podLabels: {mesh: "off"}, podAnnotations: {example.com/inject: "false"}}
