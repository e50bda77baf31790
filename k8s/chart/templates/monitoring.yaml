{{- $labels := merge (include "lance.labels" . | fromYaml) .Values.monitoring.labels -}}
{{- if .Values.monitoring.serviceMonitor -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "lance.name" . }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "lance.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  # The alert rules expect these names of jobs, whatever the name of the release is.
  endpoints:
    - port: metrics
      interval: 15s
      relabelings: [{targetLabel: job, replacement: lance}]
    - port: metrics
      path: /metrics/groups
      interval: 30s
      relabelings: [{targetLabel: job, replacement: lance-groups}]
    {{- if .Values.monitoring.partitions }}
    - port: metrics
      path: /metrics/partitions
      interval: 60s
      relabelings: [{targetLabel: job, replacement: lance-partitions}]
    {{- end }}
{{- end }}
{{- with .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "lance.name" $ }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- nindent 2 . }}
{{- end }}
