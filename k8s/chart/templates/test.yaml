{{- $name := include "lance.name" . -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels: {{- include "lance.jobLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
    {{- with .Values.jobs.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "lance.podSpec" . | nindent 2 }}
  containers:
    - {{ include "lance.jobContainer" (list . "roundtrip") | indent 6 | trim }}
      env:
        - {name: LANCE_SERVER, value: "{{ $name }}-client.{{ .Release.Namespace }}.svc:1992"}
        {{- if .Values.tls.enabled }}
        - {name: LANCE_TLS_CA, value: /etc/lance-client/ca.crt}
        {{- end }}
        {{- if .Values.auth.enabled }}
        - {name: LANCE_TOKEN_FILE, value: /etc/lance-client/password}
        {{- end }}
      volumeMounts: [{name: client, mountPath: /etc/lance-client, readOnly: true}]
  volumes:
    - name: client
      projected:
        sources: {{- include "lance.credentials" (dict "root" . "optional" false) | nindent 10 }}
