# The file is the chart with its defaults: three nodes with TLS and authentication, for any namespace.
# k8s/render.sh writes it. It needs only the name of your image:
#   sed 's|image: lance:|image: registry.example/lance:|' k8s/lance-cluster.yaml | kubectl apply -f -
---
# Source: lance/templates/network_policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: lance-nodes
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
spec:
  podSelector: {matchLabels: {app.kubernetes.io/name: lance}}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 1992}, {port: 1993}]
      from: [{podSelector: {matchLabels: {app.kubernetes.io/name: lance}}}]
    - ports: [{port: 1992}, {port: 9092}]
      from:
        - podSelector: {matchLabels: {app.kubernetes.io/name: lance-job}}
        - namespaceSelector: {}
    - ports: [{port: 9090}]
      from:
        - namespaceSelector:
            matchLabels:
              lance.metrics: "true"
    - ports: [{port: 8080}]
      from:
        - namespaceSelector:
            matchLabels:
              lance.console: "true"
  egress:
    - ports: [{port: 1992}, {port: 1993}]
      to: [{podSelector: {matchLabels: {app.kubernetes.io/name: lance}}}]
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
---
# Source: lance/templates/disruption_budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lance
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: lance
---
# Source: lance/templates/service_account.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lance
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
automountServiceAccountToken: false
---
# Source: lance/templates/console.yaml
apiVersion: v1
kind: Service
metadata:
  name: lance-console
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
    app.kubernetes.io/component: console
spec:
  selector:
    app.kubernetes.io/name: lance
  ports: [{name: http, port: 8080, targetPort: http}]
---
# Source: lance/templates/services.yaml
# Nodes find each other by the names of this service, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: lance
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lance
  ports:
    - {name: clients, port: 1992, targetPort: clients}
    - {name: nodes, port: 1993, targetPort: nodes}
    - {name: metrics, port: 9090, targetPort: metrics}
---
# Source: lance/templates/services.yaml
# Clients in Kubernetes use this service as their bootstrap server.
apiVersion: v1
kind: Service
metadata:
  name: lance-client
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
    app.kubernetes.io/component: clients
spec:
  selector:
    app.kubernetes.io/name: lance
  ports: [{name: clients, port: 1992, targetPort: clients}]
---
# Source: lance/templates/services.yaml
# The node advertises this service, whose address outlives the pod and so is never stale in a DNS cache.
apiVersion: v1
kind: Service
metadata:
  name: lance-0
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
    app.kubernetes.io/component: node
spec:
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lance
    statefulset.kubernetes.io/pod-name: lance-0
  ports: [{name: clients, port: 1992, targetPort: clients}]
---
# Source: lance/templates/services.yaml
# The node advertises this service, whose address outlives the pod and so is never stale in a DNS cache.
apiVersion: v1
kind: Service
metadata:
  name: lance-1
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
    app.kubernetes.io/component: node
spec:
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lance
    statefulset.kubernetes.io/pod-name: lance-1
  ports: [{name: clients, port: 1992, targetPort: clients}]
---
# Source: lance/templates/services.yaml
# The node advertises this service, whose address outlives the pod and so is never stale in a DNS cache.
apiVersion: v1
kind: Service
metadata:
  name: lance-2
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
    app.kubernetes.io/component: node
spec:
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lance
    statefulset.kubernetes.io/pod-name: lance-2
  ports: [{name: clients, port: 1992, targetPort: clients}]
---
# Source: lance/templates/services.yaml
# Clients outside of Kubernetes see one broker behind this service.
apiVersion: v1
kind: Service
metadata:
  name: lance-external
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
    app.kubernetes.io/component: external
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: lance
  ports:
    - name: external
      port: 9092
      targetPort: external
---
# Source: lance/templates/stateful_set.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lance
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
spec:
  serviceName: lance
  replicas: 3
  # A new cluster forms only when all its first nodes run.
  podManagementPolicy: Parallel
  # The Job lance-update replaces each pod when the cluster can do without it.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels:
      app.kubernetes.io/name: lance
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: lance
        app.kubernetes.io/name: lance
        app.kubernetes.io/part-of: lance
      annotations:
        kubectl.kubernetes.io/default-container: lance
        lance/tls: "required"
        # The files of /etc/lance are part of the pod. A ConfigMap would change under the pods that
        # are not replaced yet, and their containers could then fail to restart.
        lance/config: |
          [auth]
          acl = "/etc/lance/acl"
          enabled = true
          token_file = "/etc/lance-admin/tokens"
          [http]
          bind = "[::]:8080"
          [kafka]
          alone = "localhost:9092"
          bind = "[::]:9092"
          [log]
          format = "json"
          [metrics]
          bind = "[::]:9090"
          [network]
          bind = "[::]:1992"
          peer_bind = "[::]:1993"
          [node]
          data_dir = "/var/lib/lance"
          [replication]
          peers = ["lance-0.lance:1993","lance-1.lance:1993","lance-2.lance:1993"]
          [tls]
          ca = "/etc/lance-tls/ca.crt"
          cert = "/etc/lance-tls/tls.crt"
          key = "/etc/lance-tls/tls.key"
        lance/acl: |
          # lance access 1
          token:admin all *
        lance/contexts: |
          current = pod
          [pod]
          server = 127.0.0.1:1992
          tls-ca = /etc/lance-tls/ca.crt
          tls-server-name = lance-0.lance
          token-file = /etc/lance-admin/password
    spec:
      serviceAccountName: lance
      automountServiceAccountToken: false
      # The period covers the pause of preStop and node.drain_timeout_ms.
      terminationGracePeriodSeconds: 45
      enableServiceLinks: false
      securityContext:
        fsGroup: 1992
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1992
        runAsNonRoot: true
        runAsUser: 1992
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app.kubernetes.io/name: lance
              topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: lance
      containers:
        - name: lance
          image: lance:0.6.0
          args: [--config, /etc/lance/lance.toml]
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: LANCE_NETWORK_ADVERTISED, value: "$(POD_NAME).$(POD_NAMESPACE).svc:1992"}
            - name: LANCE_CLUSTER_RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # With this variable, lnc finds /etc/lance/contexts and needs no flags in the pod.
            - {name: XDG_CONFIG_HOME, value: /etc}
          ports:
            - {name: clients, containerPort: 1992}
            - {name: nodes, containerPort: 1993}
            - {name: external, containerPort: 9092}
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 9090}
          # A start needs a majority of the nodes, so a node may wait for an hour before it is restarted.
          startupProbe:
            httpGet: {path: /health/startup, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Services remove the pod during the pause. At SIGTERM the node hands its leaderships over.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          resources:
            limits:
              cpu: "2"
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 1Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/lance}
            - {name: settings, mountPath: /etc/lance, readOnly: true}
            - {name: admin, mountPath: /etc/lance-admin, readOnly: true}
            - {name: tls, mountPath: /etc/lance-tls, readOnly: true}
      volumes:
        - name: settings
          downwardAPI:
            items:
              - {path: lance.toml, fieldRef: {fieldPath: "metadata.annotations['lance/config']"}}
              - {path: acl, fieldRef: {fieldPath: "metadata.annotations['lance/acl']"}}
              - {path: contexts, fieldRef: {fieldPath: "metadata.annotations['lance/contexts']"}}
        - {name: tls, secret: {secretName: lance-tls, defaultMode: 0440}}
        - {name: admin, secret: {secretName: lance-admin, defaultMode: 0440}}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: "20Gi"}}
---
# Source: lance/templates/secrets_job.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lance-secrets
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "8"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    argocd.argoproj.io/hook: PreSync
---
# Source: lance/templates/update_jobs.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lance-prepare
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "18"
    helm.sh/hook-delete-policy: before-hook-creation
    argocd.argoproj.io/hook: PreSync
---
# Source: lance/templates/update_jobs.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lance-update
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "28"
    helm.sh/hook-delete-policy: before-hook-creation
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/sync-wave: "0"
---
# Source: lance/templates/secrets_job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lance-secrets
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "8"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    argocd.argoproj.io/hook: PreSync
rules:
  - apiGroups:
    - ""
    resourceNames:
    - lance-tls
    resources:
    - secrets
    verbs:
    - get
    - patch
  - apiGroups:
    - ""
    resourceNames:
    - lance-ca
    - lance-admin
    resources:
    - secrets
    verbs:
    - get
  - apiGroups:
    - ""
    resources:
    - secrets
    verbs:
    - create
---
# Source: lance/templates/update_jobs.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lance-prepare
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "18"
    helm.sh/hook-delete-policy: before-hook-creation
    argocd.argoproj.io/hook: PreSync
rules:
  - apiGroups:
    - ""
    resourceNames:
    - lance-0
    - lance-1
    - lance-2
    - lance-3
    - lance-4
    - lance-5
    - lance-6
    - lance-7
    - lance-8
    resources:
    - pods
    verbs:
    - get
  - apiGroups:
    - ""
    resourceNames:
    - data-lance-0
    - data-lance-1
    - data-lance-2
    - data-lance-3
    - data-lance-4
    - data-lance-5
    - data-lance-6
    - data-lance-7
    - data-lance-8
    resources:
    - persistentvolumeclaims
    verbs:
    - get
---
# Source: lance/templates/update_jobs.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lance-update
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "28"
    helm.sh/hook-delete-policy: before-hook-creation
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/sync-wave: "0"
rules:
  - apiGroups:
    - ""
    resourceNames:
    - lance-0
    - lance-1
    - lance-2
    - lance-3
    - lance-4
    - lance-5
    - lance-6
    - lance-7
    - lance-8
    resources:
    - pods
    verbs:
    - get
    - delete
  - apiGroups:
    - ""
    resourceNames:
    - lance-0
    - lance-1
    - lance-2
    - lance-3
    - lance-4
    - lance-5
    - lance-6
    - lance-7
    - lance-8
    resources:
    - pods/eviction
    verbs:
    - create
  - apiGroups:
    - apps
    resourceNames:
    - lance
    resources:
    - statefulsets
    verbs:
    - get
---
# Source: lance/templates/secrets_job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lance-secrets
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "9"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    argocd.argoproj.io/hook: PreSync
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: lance-secrets}
subjects: [{kind: ServiceAccount, name: lance-secrets}]
---
# Source: lance/templates/update_jobs.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lance-prepare
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "19"
    helm.sh/hook-delete-policy: before-hook-creation
    argocd.argoproj.io/hook: PreSync
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: lance-prepare}
subjects: [{kind: ServiceAccount, name: lance-prepare}]
---
# Source: lance/templates/update_jobs.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lance-update
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "29"
    helm.sh/hook-delete-policy: before-hook-creation
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/sync-wave: "0"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: lance-update}
subjects: [{kind: ServiceAccount, name: lance-update}]
---
# Source: lance/templates/secrets_job.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: lance-secrets
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "10"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: PreSync
spec:
  backoffLimit: 0
  # A Job whose pod is evicted continues in a new pod.
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lance-job
        app.kubernetes.io/instance: "lance"
        app.kubernetes.io/part-of: lance
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 2
      serviceAccountName: lance-secrets
      enableServiceLinks: false
      securityContext:
        fsGroup: 1992
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1992
        runAsNonRoot: true
        runAsUser: 1992
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: secrets
          image: lance:0.6.0
          command: [/usr/share/lance/jobs/secrets]
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            limits:
              cpu: "1"
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
          env:
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NAME, value: lance}
            - {name: PATIENCE_SECONDS, value: "180"}
            - {name: ADMIN_SECRET, value: "lance-admin"}
            - {name: CA_SECRET, value: "lance-ca"}
            - {name: TLS_NAMES, value: "lance-client.$(POD_NAMESPACE).svc lance-0.lance lance-0.$(POD_NAMESPACE).svc lance-1.lance lance-1.$(POD_NAMESPACE).svc lance-2.lance lance-2.$(POD_NAMESPACE).svc lance-3.lance lance-3.$(POD_NAMESPACE).svc lance-4.lance lance-4.$(POD_NAMESPACE).svc lance-5.lance lance-5.$(POD_NAMESPACE).svc lance-6.lance lance-6.$(POD_NAMESPACE).svc lance-7.lance lance-7.$(POD_NAMESPACE).svc lance-8.lance lance-8.$(POD_NAMESPACE).svc lance-client lance-client.$(POD_NAMESPACE) lance-client.$(POD_NAMESPACE).svc.cluster.local localhost 127.0.0.1"}
            - {name: TLS_SECRET, value: "lance-tls"}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 32Mi}}
---
# Source: lance/templates/update_jobs.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: lance-prepare
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "20"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: PreSync
spec:
  backoffLimit: 0
  # A Job whose pod is evicted continues in a new pod.
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lance-job
        app.kubernetes.io/instance: "lance"
        app.kubernetes.io/part-of: lance
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 2
      serviceAccountName: lance-prepare
      enableServiceLinks: false
      securityContext:
        fsGroup: 1992
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1992
        runAsNonRoot: true
        runAsUser: 1992
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: prepare
          image: lance:0.6.0
          command: [/usr/share/lance/jobs/prepare]
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            limits:
              cpu: "1"
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
          env:
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NAME, value: lance}
            - {name: PATIENCE_SECONDS, value: "180"}
            - {name: ALLOW_FEWER_REPLICAS, value: "false"}
            - {name: MOVE_INTERVAL, value: ""}
            - {name: NODES, value: "3"}
            - {name: TLS, value: "required"}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: client, mountPath: /etc/lance-client, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 32Mi}}
        - name: client
          projected:
            sources:
              - secret:
                  items:
                  - key: ca.crt
                    path: ca.crt
                  name: lance-tls
                  optional: true
              - secret:
                  items:
                  - key: password
                    path: password
                  name: lance-admin
                  optional: true
---
# Source: lance/templates/update_jobs.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: lance-update
  labels:
    app.kubernetes.io/name: lance
    app.kubernetes.io/instance: "lance"
    app.kubernetes.io/part-of: lance
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "30"
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/sync-wave: "0"
spec:
  backoffLimit: 0
  # A Job whose pod is evicted continues in a new pod.
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lance-job
        app.kubernetes.io/instance: "lance"
        app.kubernetes.io/part-of: lance
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 2
      serviceAccountName: lance-update
      enableServiceLinks: false
      securityContext:
        fsGroup: 1992
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1992
        runAsNonRoot: true
        runAsUser: 1992
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: update
          image: lance:0.6.0
          command: [/usr/share/lance/jobs/update]
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            limits:
              cpu: "1"
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
          env:
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NAME, value: lance}
            - {name: PATIENCE_SECONDS, value: "180"}
            - {name: BALANCE, value: "true"}
            - {name: FINISH_UPGRADE, value: ""}
            - {name: MOVE_INTERVAL, value: ""}
            - {name: PAUSE_SECONDS, value: "5"}
            - {name: SCALE_DOWN, value: "true"}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: client, mountPath: /etc/lance-client, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 32Mi}}
        - name: client
          projected:
            sources:
              - secret:
                  items:
                  - key: ca.crt
                    path: ca.crt
                  name: lance-tls
                  optional: false
              - secret:
                  items:
                  - key: password
                    path: password
                  name: lance-admin
                  optional: false
