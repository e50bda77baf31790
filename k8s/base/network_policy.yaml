# The policy admits clients of this namespace and of labelled ones, nodes to the nodes' port, and labelled
# namespaces to the metrics. The kubelet's probes come from the pod's own machine, which is always admitted.
# Nodes reach only each other and DNS, so a tee to another place needs a rule in your overlay.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: lance
  labels:
    app.kubernetes.io/name: lance
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: lance
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: clients
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              lance.clients: "true"
    - ports:
        - port: nodes
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: lance
    - ports:
        - port: metrics
      from:
        - namespaceSelector:
            matchLabels:
              lance.metrics: "true"
  egress:
    - ports:
        - port: 1992 # lnc cluster status asks each node
        - port: 1993
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: lance
    - ports: # names
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
