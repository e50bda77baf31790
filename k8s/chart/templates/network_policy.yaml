{{- $name := include "lance.name" . -}}
{{- $nodes := printf "{matchLabels: {%s}}" (include "lance.selector" .) -}}
{{- with .Values.networkPolicy -}}
{{- if .enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "lance.labels" $ | nindent 4 }}
spec:
  podSelector: {{ $nodes }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 1992}, {port: 1993}]
      from: [{podSelector: {{ $nodes }}}]
    - ports: [{port: 1992}, {port: 9092}]
      from:
        - podSelector: {matchLabels: {app.kubernetes.io/name: {{ $name }}-job}}
        {{- if .clients }}
        {{- toYaml .clients | nindent 8 }}
        {{- else if and $.Values.auth.enabled (not $.Values.auth.allowAnonymous) }}
        - namespaceSelector: {}
        {{- else }}
        - podSelector: {}
        - namespaceSelector: {matchLabels: {lance.clients: "true"}}
        {{- end }}
    {{- if ne $.Values.external.type "ClusterIP" }}
    - ports: [{port: 9092}]
    {{- end }}
    {{- range $.Values.listeners }}
    - ports: [{port: {{ .port }}}]
      {{- if or .from (eq (.type | default "ClusterIP") "ClusterIP") }}
      from:
        {{- if or .from $.Values.networkPolicy.clients }}
        {{- toYaml (.from | default $.Values.networkPolicy.clients) | nindent 8 }}
        {{- else if include "lance.listenerAuthenticates" . }}
        - namespaceSelector: {}
        {{- else }}
        - podSelector: {}
        - namespaceSelector: {matchLabels: {lance.clients: "true"}}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- with .metrics }}
    - ports: [{port: 9090}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with and $.Values.console.enabled .console }}
    - ports: [{port: 8080}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
  egress:
    - ports: [{port: 1992}, {port: 1993}]
      to: [{podSelector: {{ $nodes }}}]
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    {{- if or $.Values.openshift ($.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
    # OpenShift's DNS pods listen on another port.
    - ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}]
    {{- end }}
    {{- if $.Values.zones.fromNode }}
    # The init container asks the Kubernetes API for the zone.
    - ports: [{port: 443}, {port: 6443}]
    {{- end }}
    {{- if or $.Values.auth.issuers (include "lance.trustsAccounts" $) }}
    # The nodes fetch the keys of issuers, and the Kubernetes API may be one of them.
    - ports: [{port: 443}{{ if include "lance.trustsAccounts" $ }}, {port: 6443}{{ end }}]
    {{- end }}
    {{- $remote := include "lance.remote" $ | fromJson }}
    {{- range list $remote.endpoint $remote.stsEndpoint | compact | uniq }}
    - ports: [{port: {{ include "lance.portOf" . }}}]
      {{- with $.Values.networkPolicy.remote }}
      to: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- if $.Values.registry.url }}
    - ports: [{port: {{ include "lance.portOf" $.Values.registry.url }}}]
      {{- with .registry }}
      to: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- with .extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end }}
