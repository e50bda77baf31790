# A Job replaces outdated pods, each when `lnc cluster health --stop` allows it, and adds new nodes.
# Delete the Job lance-update before each `kubectl apply`, so that it runs again.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - job.yaml
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: lance}
      spec:
        updateStrategy: {type: OnDelete}
replacements:
  - source: {kind: StatefulSet, name: lance, fieldPath: "spec.template.spec.containers.[name=lance].image"}
    targets:
      - select: {kind: Job, name: lance-update}
        fieldPaths: ["spec.template.spec.containers.[name=update].image"]
