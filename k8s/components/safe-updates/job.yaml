apiVersion: v1
kind: ServiceAccount
metadata: {name: lance-update}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: lance-update}
rules:
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [lance-0, lance-1, lance-2, lance-3, lance-4, lance-5, lance-6, lance-7, lance-8]
    verbs: [get, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames: [lance-0, lance-1, lance-2, lance-3, lance-4, lance-5, lance-6, lance-7, lance-8]
    verbs: [create]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [lance]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: lance-update}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: lance-update}
subjects: [{kind: ServiceAccount, name: lance-update}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: lance-update}
spec:
  backoffLimit: 0
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {app.kubernetes.io/name: lance-job}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 2
      serviceAccountName: lance-update
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: update
          image: lance
          command: [/usr/share/lance/jobs/update]
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - {name: NAME, value: lance}
            - {name: PATIENCE_SECONDS, value: "180"}
            # DNS caches give clients the previous address of a replaced pod for 30 s.
            - {name: PAUSE_SECONDS, value: "30"}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: "1", memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: client, mountPath: /etc/lance-client, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 32Mi}}
        - name: client
          projected:
            sources:
              - secret: {name: lance-tls, optional: true, items: [{key: ca.crt, path: ca.crt}]}
              - secret: {name: lance-admin, optional: true, items: [{key: password, path: password}]}
