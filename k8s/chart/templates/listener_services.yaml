{{- /* A listener with a host has one Service, or one for each pod if the host contains {pod}. */ -}}
{{- $name := include "lance.name" . -}}
{{- range $listener := .Values.listeners }}
{{- if .host }}
{{- $perPod := contains "{pod}" .host }}
{{- range until ($perPod | ternary (int $.Values.nodes) 1) }}
{{- $target := $perPod | ternary (printf "%s-%d" $name .) $name }}
{{- with $listener }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $target }}-{{ .name }}
  labels: {{- include "lance.labels" $ | nindent 4 }}
    app.kubernetes.io/component: listener
  {{- with .annotations }}
  annotations: {{ toJson . | replace "{pod}" $target }}
  {{- end }}
spec:
  type: {{ .type | default "ClusterIP" }}
  {{- range $key, $value := pick . "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  selector: {{- include "lance.selector" $ | nindent 4 }}
  {{- if $perPod }}
    statefulset.kubernetes.io/pod-name: {{ $target }}
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - name: {{ quote .name }}
      port: {{ .servicePort | default .port }}
      targetPort: {{ quote .name }}
      {{- if eq (.type | default "") "NodePort" }}
      nodePort: {{ .servicePort }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
