# Clients must authenticate, and only the token "admin" has rights at first. The Secret lance-admin has
# that token as "password", and the file of `lnc token create` as "tokens".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: lance-acl
    files: [acl]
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
                  - {name: LANCE_AUTH_ENABLED, value: "true"}
                  - {name: LANCE_AUTH_TOKEN_FILE, value: /etc/lance-admin/tokens}
                  - {name: LANCE_AUTH_ACL, value: /etc/lance-acl/acl}
                volumeMounts:
                  - {name: admin, mountPath: /etc/lance-admin, readOnly: true}
                  - {name: acl, mountPath: /etc/lance-acl, readOnly: true}
            volumes:
              - {name: admin, secret: {secretName: lance-admin, defaultMode: 0440}}
              - {name: acl, configMap: {name: lance-acl}}
