{{- $name := include "lance.name" . -}}
{{- $env := dict -}}
{{- $rules := list -}}
{{- $generated := list -}}
{{- if and .Values.tls.enabled (not .Values.tls.certManager.enabled) -}}
{{- $_ := set $env "TLS_SECRET" (include "lance.tlsSecret" .) -}}
{{- $_ := set $env "TLS_NAMES" (include "lance.certificateNames" (list . "$(POD_NAMESPACE)")) -}}
{{- $verbs := list "get" -}}
{{- if not .Values.tls.existingSecret -}}
{{- $_ := set $env "CA_SECRET" (printf "%s-ca" $name) -}}
{{- $generated = append $generated $env.CA_SECRET -}}
{{- $verbs = append $verbs "patch" -}}
{{- end -}}
{{- $rules = append $rules (dict "resourceNames" (list $env.TLS_SECRET) "verbs" $verbs) -}}
{{- end -}}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) -}}
{{- $_ := set $env "ADMIN_SECRET" (include "lance.adminSecret" .) -}}
{{- $generated = append $generated $env.ADMIN_SECRET -}}
{{- end -}}
{{- $users := list -}}
{{- $required := list -}}
{{- with and .Values.auth.enabled .Values.auth.existingSecret -}}
{{- $required = list (printf "%s/password" .) (printf "%s/tokens" .) -}}
{{- end -}}
{{- range .Values.users -}}
{{- if .existingSecret -}}
{{- $required = append $required (printf "%s/%s" .existingSecret.name (.existingSecret.key | default "password")) -}}
{{- else -}}
{{- $users = append $users (include "lance.userSecret" (list $ .)) -}}
{{- end -}}
{{- end -}}
{{- range $listener := .Values.listeners -}}
{{- with .tlsSecret -}}
{{- $required = concat $required (list (printf "%s/tls.crt" .) (printf "%s/tls.key" .)) -}}
{{- if ne ($listener.clientAuth | default "none") "none" }}{{ $required = append $required (printf "%s/ca.crt" .) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- range $required }}{{ $rules = append $rules (dict "resourceNames" (list (dir .)) "verbs" (list "get")) | uniq }}{{ end -}}
{{- if $required }}{{ $_ := set $env "REQUIRED_KEYS" (join " " $required) }}{{ end -}}
{{- if $users }}{{ $_ := set $env "USER_SECRETS" (join " " $users) }}{{ end -}}
{{- /* Kubernetes cannot limit the verb create to names. */ -}}
{{- with concat $generated $users -}}
{{- $rules = concat $rules (list (dict "resourceNames" . "verbs" (list "get")) (dict "verbs" (list "create"))) -}}
{{- end -}}
{{- range $rules }}{{ $_ := merge . (dict "apiGroups" (list "") "resources" (list "secrets")) }}{{ end -}}
{{- if $env -}}
{{ include "lance.job" (dict "root" . "program" "secrets" "hook" "pre-install,pre-upgrade,pre-rollback" "weight" 10 "rules" $rules "env" $env) }}
{{- end }}
