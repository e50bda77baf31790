# OpenShift assigns the user and the groups of a pod, and its DNS pods listen on port 5353.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: lance}
      spec:
        template:
          spec:
            securityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
  - target: {kind: NetworkPolicy, name: lance}
    patch: |-
      - op: add
        path: /spec/egress/-
        value: {ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}]}
