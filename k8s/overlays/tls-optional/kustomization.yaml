# A running cluster takes this step from overlays/three to overlays/tls: nodes speak with and without TLS.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../tls
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: lance}
      spec:
        template:
          metadata:
            annotations: {lance/tls: optional}
          spec:
            containers:
              - name: lance
                env:
                  - {name: LANCE_TLS_ALLOW_PLAINTEXT, value: "true"}
                  - {name: LANCE_CLUSTER_ALLOW_PLAINTEXT, value: "true"}
