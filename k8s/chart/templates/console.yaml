{{- $name := printf "%s-console" (include "lance.name" .) -}}
{{- if .Values.console.enabled -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "lance.labels" . | nindent 4 }}
    app.kubernetes.io/component: console
spec:
  selector: {{- include "lance.selector" . | nindent 4 }}
  ports: [{name: http, port: 8080, targetPort: http}]
{{- end }}
{{- with .Values.console.ingress }}
{{- if .enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{- include "lance.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote .host }}]
      {{- with .tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: {{ quote .path }}
            pathType: Prefix
            backend: {service: {name: {{ $name }}, port: {name: http}}}
{{- end }}
{{- end }}
