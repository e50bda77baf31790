# Selectors, peers and advertised addresses follow namePrefix and nameSuffix, in a new cluster that
# begins with three nodes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations:
  - references.yaml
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
                  # A variable can refer only to the variables in front of it.
                  - name: POD_NAME
                  - name: POD_NAMESPACE
                  - name: NAME
                    valueFrom: {fieldRef: {fieldPath: "metadata.labels['app.kubernetes.io/name']"}}
                  - name: LANCE_NETWORK_ADVERTISED
                    value: $(POD_NAME).$(NAME).$(POD_NAMESPACE).svc:1992
                  - name: LANCE_REPLICATION_PEERS
                    value: $(NAME)-0.$(NAME):1993,$(NAME)-1.$(NAME):1993,$(NAME)-2.$(NAME):1993
