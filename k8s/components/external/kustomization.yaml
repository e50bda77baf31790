# Kafka's clients reach all partitions through the service lance-external, at first by a port-forward.
# A load balancer needs its type in the service, and its address in LANCE_KAFKA_ALONE.
# The network policy admits every source to this port, so use it with components/auth.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: lance}
      spec:
        template:
          spec:
            containers:
              - name: lance
                env:
                  - {name: LANCE_KAFKA_BIND, value: "0.0.0.0:9092"}
                  - {name: LANCE_KAFKA_ALONE, value: "localhost:9092"}
                ports:
                  - {name: external, containerPort: 9092}
  - target: {kind: NetworkPolicy, name: lance}
    patch: |-
      - {op: add, path: /spec/ingress/-, value: {ports: [{port: external}]}}
