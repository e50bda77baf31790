{{- define "lance.name" -}}
{{- $base := .Values.nameOverride | default "lance" -}}
{{- .Values.fullnameOverride | default (contains $base .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $base)) -}}
{{- end }}

{{/* The selector has the full name in one label. So the release "lance" selects the pods of an overlay
that it takes over, and no release or overlay selects the pods of another. */}}
{{- define "lance.selector" -}}
app.kubernetes.io/name: {{ include "lance.name" . }}
{{- end }}

{{- define "lance.releaseLabels" -}}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/part-of: lance
{{- end }}

{{- define "lance.labels" -}}
{{ include "lance.selector" . }}
{{ include "lance.releaseLabels" . }}
{{- end }}

{{- define "lance.image" -}}
{{- with .Values.image -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ kindIs "float64" .tag | ternary (int64 .tag) .tag | default $.Chart.AppVersion }}{{ end }}
{{- end -}}
{{- end }}

{{- define "lance.tlsMode" -}}
{{ if not .Values.tls.enabled }}off{{ else if .Values.tls.allowPlaintext }}optional{{ else }}required{{ end }}
{{- end }}

{{- define "lance.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-%s" (include "lance.name" .) (.Values.tls.certManager.enabled | ternary "certificate" "tls")) }}
{{- end }}

{{- define "lance.adminSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-admin" (include "lance.name" .)) }}
{{- end }}

{{/* The template takes the root and a user. A hash keeps names apart that Kubernetes cannot spell. */}}
{{- define "lance.userSecret" -}}
{{- $user := index . 1 -}}
{{- if $user.existingSecret -}}
{{ $user.existingSecret.name }}
{{- else -}}
{{- $plain := regexReplaceAll "[^a-z0-9]+" (lower $user.name) "-" | trimAll "-" -}}
{{ include "lance.name" (first .) }}-user-{{ $plain }}{{ if ne $plain $user.name }}-{{ sha256sum $user.name | trunc 6 }}{{ end }}
{{- end -}}
{{- end }}

{{- define "lance.externalAddress" -}}
{{- with .Values.external -}}
{{ contains ":" .host | ternary (printf "[%s]" .host) .host }}:{{ .port }}
{{- end -}}
{{- end }}

{{/* The template takes the root and the namespace, and prints the names of the certificate. A generated
certificate covers all nine possible nodes; the operator's own needs only the names in use. */}}
{{- define "lance.certificateNames" -}}
{{- $values := (first .).Values -}}
{{- $name := include "lance.name" (first .) -}}
{{- $namespace := index . 1 -}}
{{- $own := not (empty $values.tls.existingSecret) -}}
{{- $client := printf "%s-client.%s.svc" $name $namespace -}}
{{- $names := list $client -}}
{{- range until ($own | ternary (int $values.nodes) 9) -}}
{{- $names = concat $names (list (printf "%s-%d.%s" $name . $name) (printf "%s-%d.%s.svc" $name . $namespace)) -}}
{{- end -}}
{{- if not $own -}}
{{- $names = concat $names (list (printf "%s-client" $name) (trimSuffix ".svc" $client) (printf "%s.%s" $client $values.clusterDomain) "localhost" "127.0.0.1") -}}
{{- end -}}
{{- if ne $values.external.host "localhost" -}}
{{- $names = append $names $values.external.host -}}
{{- end -}}
{{- range $listener := $values.listeners -}}
{{- if and .host (hasSuffix "SSL" .protocol) (not .tlsSecret) -}}
{{- range until ($own | ternary (int $values.nodes) 9) -}}
{{- $names = append $names (replace "{pod}" (printf "%s-%d" $name .) $listener.host) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{ concat $names $values.tls.extraNames | uniq | join " " }}
{{- end }}
