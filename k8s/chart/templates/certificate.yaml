{{- if and .Values.tls.enabled .Values.tls.certManager.enabled -}}
{{- $names := dict "dnsNames" list "ipAddresses" list -}}
{{- range include "lance.certificateNames" (list . .Release.Namespace) | splitList " " -}}
{{- $kind := regexMatch "^[0-9.]+$|:" . | ternary "ipAddresses" "dnsNames" -}}
{{- $_ := set $names $kind (append (get $names $kind) .) -}}
{{- end -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "lance.name" . }}
  labels: {{- include "lance.labels" . | nindent 4 }}
spec:
  secretName: {{ include "lance.tlsSecret" . }}
  issuerRef: {{- toYaml .Values.tls.certManager.issuerRef | nindent 4 }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages: [digital signature, server auth, client auth]
  {{- toYaml $names | nindent 2 }}
{{- end }}
