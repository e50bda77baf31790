# Three nodes that keep everything three times. They speak without TLS: see overlays/tls.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
replicas:
  - name: lance
    count: 3
images:
  - name: lance
    newName: lance
    newTag: 0.6.0
configMapGenerator:
  - name: lance-config
    behavior: replace
    files:
      - lance.toml
