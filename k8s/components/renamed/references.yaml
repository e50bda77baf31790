# Kustomize treats these labels as references to the service lance, and renames them with it.
nameReference:
  - kind: Service
    fieldSpecs:
      - path: metadata/labels/app.kubernetes.io\/name
      - path: spec/selector/app.kubernetes.io\/name
        kind: Service
      - path: spec/selector/matchLabels/app.kubernetes.io\/name
      - path: spec/template/metadata/labels/app.kubernetes.io\/name
        kind: StatefulSet
      - path: spec/template/spec/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution/labelSelector/matchLabels/app.kubernetes.io\/name
        kind: StatefulSet
      - path: spec/template/spec/topologySpreadConstraints/labelSelector/matchLabels/app.kubernetes.io\/name
        kind: StatefulSet
      - path: spec/podSelector/matchLabels/app.kubernetes.io\/name
        kind: NetworkPolicy
      - path: spec/ingress/from/podSelector/matchLabels/app.kubernetes.io\/name
        kind: NetworkPolicy
      - path: spec/egress/to/podSelector/matchLabels/app.kubernetes.io\/name
        kind: NetworkPolicy
