{{- $name := include "lance.name" . -}}
# Nodes find each other by the names of this service, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "lance.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "lance.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: 1992, targetPort: clients}
    - {name: nodes, port: 1993, targetPort: nodes}
    - {name: metrics, port: 9090, targetPort: metrics}
---
# Clients in Kubernetes use this service as their bootstrap server.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-client
  labels: {{- include "lance.labels" . | nindent 4 }}
    app.kubernetes.io/component: clients
spec:
  selector: {{- include "lance.selector" . | nindent 4 }}
  ports: {{ include "lance.clientPorts" $ }}
{{- range until (int .Values.nodes) }}
---
# The node advertises this service, whose address outlives the pod and so is never stale in a DNS cache.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ . }}
  labels: {{- include "lance.labels" $ | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  publishNotReadyAddresses: true
  selector: {{- include "lance.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ . }}
  ports: {{ include "lance.clientPorts" $ }}
{{- end }}
{{- with .Values.external }}
---
# Clients outside of Kubernetes see one broker behind this service.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-external
  labels: {{- include "lance.labels" $ | nindent 4 }}
    app.kubernetes.io/component: external
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .type }}
  {{- if ne .type "ClusterIP" }}
  externalTrafficPolicy: {{ .externalTrafficPolicy }}
  {{- end }}
  {{- if eq .type "LoadBalancer" }}
  {{- range $key, $value := pick . "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  {{- end }}
  selector: {{- include "lance.selector" $ | nindent 4 }}
  ports:
    - name: external
      port: {{ .port }}
      targetPort: external
      {{- if eq .type "NodePort" }}
      nodePort: {{ .port }}
      {{- end }}
{{- end }}
