{{- $name := include "lance.name" . -}}
{{- $selector := dict "matchLabels" (include "lance.selector" . | fromYaml) -}}
{{- $remote := include "lance.remote" . | fromJson -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "lance.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.nodes }}
  # A new cluster forms only when all its first nodes run.
  podManagementPolicy: Parallel
  # The Job {{ $name }}-update replaces each pod when the cluster can do without it.
  updateStrategy: {type: OnDelete}
  selector: {{- toYaml $selector | nindent 4 }}
  template:
    metadata:
      labels: {{- merge (include "lance.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        kubectl.kubernetes.io/default-container: lance
        lance/tls: {{ include "lance.tlsMode" . | quote }}
        # The files of /etc/lance are part of the pod. A ConfigMap would change under the pods that
        # are not replaced yet, and their containers could then fail to restart.
        lance/config: | {{- include "lance.config" . | trim | nindent 10 }}
        lance/acl: |
          # lance access 1
          token:admin all *
          {{- if .Values.auth.allowAnonymous }}
          anonymous produce,consume,group,create *
          {{- end }}
        lance/contexts: |
          current = pod
          [pod]
          server = 127.0.0.1:1992
          {{- if .Values.tls.enabled }}
          tls-ca = /etc/lance-tls/ca.crt
          tls-server-name = {{ $name }}-0.{{ $name }}
          {{- end }}
          {{- if .Values.auth.enabled }}
          token-file = /etc/lance-admin/password
          {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      # The period covers the pause of preStop and node.drain_timeout_ms.
      terminationGracePeriodSeconds: {{ add 20 (div (dig "node" "drain_timeout_ms" 25000 .Values.config) 1000) }}
      {{- include "lance.podSpec" . | nindent 6 }}
      affinity:
        {{- with .Values.placement.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
        podAntiAffinity:
          {{- if eq .Values.placement.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- toYaml (list $term) | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $term | nindent 16 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.zones.label }}
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.zones.whenUnsatisfiable }}
          labelSelector: {{- toYaml $selector | nindent 12 }}
      {{- if .Values.zones.fromNode }}
      initContainers:
        - {{ include "lance.jobContainer" (list . "zone") | indent 10 | trim }}
          args: [/tmp/zone]
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: ZONE_LABEL, value: {{ quote .Values.zones.label }}}
          volumeMounts:
            - {name: zone, mountPath: /tmp}
            - {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      {{- end }}
      containers:
        - name: lance
          image: {{ include "lance.image" . }}
          {{- if .Values.zones.fromNode }}
          command: [sh, -c, 'LANCE_CLUSTER_RACK=$(cat /etc/lance-zone/zone) exec lance "$@"', lance]
          {{- end }}
          args: [--config, /etc/lance/lance.toml]
          {{- include "lance.container" . | nindent 10 }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: LANCE_NETWORK_ADVERTISED, value: "$(POD_NAME).$(POD_NAMESPACE).svc:1992"}
            {{- range .Values.listeners }}
            - {name: LANCE_LISTENER_{{ upper .name }}_ADVERTISED, value: {{ include "lance.listenerAddress" . | quote }}}
            {{- end }}
            - name: LANCE_CLUSTER_RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ .Values.zones.label }}']"}}
            # With this variable, lnc finds /etc/lance/contexts and needs no flags in the pod.
            - {name: XDG_CONFIG_HOME, value: /etc}
          ports:
            - {name: clients, containerPort: 1992}
            - {name: nodes, containerPort: 1993}
            - {name: external, containerPort: 9092}
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 9090}
            {{- range .Values.listeners }}
            - {name: {{ quote .name }}, containerPort: {{ .port }}}
            {{- end }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/lance}
            - {name: settings, mountPath: /etc/lance, readOnly: true}
            {{- range .Values.listeners }}{{ if .tlsSecret }}
            - {name: listener-{{ .name }}, mountPath: /etc/lance-listener-{{ .name }}, readOnly: true}
            {{- end }}{{ end }}
            {{- range $volume, $used := dict "tls" .Values.tls.enabled "admin" .Values.auth.enabled "zone" .Values.zones.fromNode "registry-password" .Values.registry.passwordSecret "registry-ca" .Values.registry.caSecret "mirror" (.Values.mirror).credentialsSecret "remote-ca" $remote.caSecret "remote-credentials" $remote.credentialsSecret "remote-token" $remote.stsEndpoint "account" (include "lance.trustsAccounts" .) }}
            {{- if $used }}
            - {name: {{ $volume }}, mountPath: /etc/lance-{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
      volumes:
        - name: settings
          downwardAPI:
            items:
              - {path: lance.toml, fieldRef: {fieldPath: "metadata.annotations['lance/config']"}}
              - {path: acl, fieldRef: {fieldPath: "metadata.annotations['lance/acl']"}}
              - {path: contexts, fieldRef: {fieldPath: "metadata.annotations['lance/contexts']"}}
        {{- range .Values.listeners }}{{ if .tlsSecret }}
        - {name: listener-{{ .name }}, secret: {secretName: {{ quote .tlsSecret }}, defaultMode: 0440}}
        {{- end }}{{ end }}
        {{- if .Values.tls.enabled }}
        - {name: tls, secret: {secretName: {{ include "lance.tlsSecret" . }}, defaultMode: 0440}}
        {{- end }}
        {{- if .Values.auth.enabled }}
        - {name: admin, secret: {secretName: {{ include "lance.adminSecret" . }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.registry.passwordSecret }}
        - {name: registry-password, secret: {secretName: {{ quote . }}, defaultMode: 0440, items: [{key: password, path: password}]}}
        {{- end }}
        {{- with .Values.registry.caSecret }}
        - {name: registry-ca, secret: {secretName: {{ quote . }}, defaultMode: 0440, items: [{key: ca.crt, path: ca.crt}]}}
        {{- end }}
        {{- with (.Values.mirror).credentialsSecret }}
        - {name: mirror, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
        {{- with $remote.caSecret }}
        - {name: remote-ca, secret: {secretName: {{ quote . }}, defaultMode: 0440, items: [{key: ca.crt, path: ca.crt}]}}
        {{- end }}
        {{- with $remote.credentialsSecret }}
        - {name: remote-credentials, secret: {secretName: {{ quote . }}, defaultMode: 0440, items: [{key: credentials, path: credentials}]}}
        {{- end }}
        {{- if $remote.stsEndpoint }}
        - name: remote-token
          projected: {sources: [{serviceAccountToken: {path: token, audience: {{ quote $remote.audience }}, expirationSeconds: 3600}}]}
        {{- end }}
        {{- if .Values.zones.fromNode }}
        - {name: zone, emptyDir: {sizeLimit: 8Mi}}
        {{- end }}
        {{- if or .Values.zones.fromNode (include "lance.trustsAccounts" .) }}
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ quote .Values.storage.size }}}}
