apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "lance.name" . }}
  labels: {{- include "lance.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "lance.selector" . | nindent 6 }}
