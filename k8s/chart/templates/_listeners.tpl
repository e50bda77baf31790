{{/* The template prints the tables [listener.NAME]. The advertised addresses are in the environment. */}}
{{- define "lance.listenerTables" -}}
{{- range .Values.listeners }}
[listener.{{ upper .name }}]
bind = "[::]:{{ .port }}"
protocol = {{ quote .protocol }}
{{- if and .host (not (contains "{pod}" .host)) }}
alone = true
{{- end }}
{{- with .mechanisms }}
mechanisms = {{ toJson . }}
{{- end }}
{{- if hasSuffix "SSL" .protocol }}
client_auth = {{ .clientAuth | default "none" | quote }}
{{- end }}
{{- if .tlsSecret }}
cert = "/etc/lance-listener-{{ .name }}/tls.crt"
key = "/etc/lance-listener-{{ .name }}/tls.key"
{{- if ne (.clientAuth | default "none") "none" }}
ca = "/etc/lance-listener-{{ .name }}/ca.crt"
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The template takes a listener, and prints its address with the variables of a pod. */}}
{{- define "lance.listenerAddress" -}}
{{- $host := .host | default "{pod}.$(POD_NAMESPACE).svc" | replace "{pod}" "$(POD_NAME)" -}}
{{ contains ":" $host | ternary (printf "[%s]" $host) $host }}:{{ .servicePort | default .port }}
{{- end }}

{{/* The template prints the ports of the Services for clients in Kubernetes. */}}
{{- define "lance.clientPorts" -}}
[{name: clients, port: 1992, targetPort: clients}
{{- range .Values.listeners }}{{ if not .host }}, {name: {{ quote .name }}, port: {{ .port }}, targetPort: {{ quote .name }}}{{ end }}{{ end }}]
{{- end }}

{{/* The template takes a listener, and prints "true" if each of its clients must authenticate. */}}
{{- define "lance.listenerAuthenticates" -}}
{{- if or (hasPrefix "SASL" .protocol) (eq (.clientAuth | default "") "required") }}true{{ end -}}
{{- end }}

{{- define "lance.checkListeners" -}}
{{- $names := list "client" "clients" "nodes" "external" "console" "http" "metrics" -}}
{{- $ports := list 1992 1993 8080 9090 9092 -}}
{{- range .Values.listeners -}}
{{- $tls := hasSuffix "SSL" .protocol -}}
{{- $sasl := hasPrefix "SASL" .protocol -}}
{{- $type := .type | default "ClusterIP" -}}
{{- $flaw := "" -}}
{{- if has .name $names -}}
{{- $flaw = "has a name that another listener or the chart uses" -}}
{{- else if has (int .port) $ports -}}
{{- $flaw = "has a port that another listener or the chart uses" -}}
{{- else if and $sasl (not $.Values.auth.enabled) -}}
{{- $flaw = "needs auth.enabled=true" -}}
{{- else if and $tls (not (or .tlsSecret $.Values.tls.enabled)) -}}
{{- $flaw = "needs tlsSecret, or tls.enabled=true" -}}
{{- else if and .mechanisms (not $sasl) -}}
{{- $flaw = "has mechanisms, which need the protocol SASL_PLAINTEXT or SASL_SSL" -}}
{{- else if and (or .tlsSecret .clientAuth) (not $tls) -}}
{{- $flaw = "has tlsSecret or clientAuth, which need the protocol SSL or SASL_SSL" -}}
{{- else if and (not .host) (or (ne $type "ClusterIP") .servicePort .annotations) -}}
{{- $flaw = "needs host for type, servicePort and annotations" -}}
{{- else if and (ne $type "LoadBalancer") (or .loadBalancerClass .loadBalancerSourceRanges) -}}
{{- $flaw = "needs type=LoadBalancer for loadBalancerClass and loadBalancerSourceRanges" -}}
{{- else if and (eq $type "NodePort") (or (not .servicePort) (contains "{pod}" .host)) -}}
{{- $flaw = "needs the node port in servicePort, and a host without {pod}" -}}
{{- else if and (ne $type "ClusterIP") (not .allowInsecure) (not (and $tls (include "lance.listenerAuthenticates" .))) -}}
{{- $flaw = "would admit clients from outside without TLS or authentication: use SASL_SSL, or set its allowInsecure=true" -}}
{{- end -}}
{{- if $flaw }}{{ fail (printf "listeners: %q %s" .name $flaw) }}{{ end -}}
{{- $names = append $names .name -}}
{{- $ports = append $ports (int .port) -}}
{{- end -}}
{{- end }}
