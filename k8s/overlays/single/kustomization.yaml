# One node, to begin with: others can join it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
images:
  - name: lance
    newName: lance
    newTag: 0.6.0
