apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lance
  labels:
    app.kubernetes.io/name: lance
spec:
  serviceName: lance
  replicas: 1
  # All at once: a new cluster forms only when all its nodes are there. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A node that came back is ready when its replicas have caught up; before that the next one does not go.
  # Kubernetes before 1.34 ignores these seconds with parallel pods, and needs only the probe.
  # DNS caches give clients the previous address of a pod for 30 s.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: lance
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lance
    spec:
      serviceAccountName: lance
      automountServiceAccountToken: false
      enableServiceLinks: false
      # preStop (5 s), node.drain_timeout_ms (25 s), and some.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 1992
        runAsGroup: 1992
        fsGroup: 1992
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          # Without io_uring: plain system calls serve. components/io-uring allows it.
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: lance
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: lance
      containers:
        - name: lance
          image: lance
          args: [--config, /etc/lance/lance.toml]
          env:
            # Replicas go to as many zones as there are. The label is there from Kubernetes 1.35 on;
            # without it each node stands for itself.
            - name: LANCE_CLUSTER_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: LANCE_NETWORK_ADVERTISED
              value: $(POD_NAME).lance.$(POD_NAMESPACE).svc:1992
          ports:
            - name: clients
              containerPort: 1992
            - name: nodes
              containerPort: 1993
            - name: http
              containerPort: 8080
            - name: metrics
              containerPort: 9090
          # A node of a cluster has started when it knows the cluster's state, which takes a majority: an
          # hour, so that nodes which wait for others are not started anew all the time.
          startupProbe:
            httpGet:
              path: /health/startup
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          readinessProbe:
            httpGet:
              path: /health/ready
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              # Services forget the pod meanwhile. Then SIGTERM: the node hands leadership away, answers
              # what it received and ends. From Kubernetes 1.30 on.
              sleep:
                seconds: 5
          resources:
            # Lanes and buffers are chosen from the limits.
            requests:
              cpu: "1"
              memory: 1Gi
            limits:
              cpu: "2"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/lance
            - name: config
              mountPath: /etc/lance
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: lance-config
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
