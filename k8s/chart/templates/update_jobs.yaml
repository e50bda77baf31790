{{- $name := include "lance.name" . -}}
{{- $pods := list -}}
{{- $volumes := list -}}
{{- range until 9 }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end -}}
{{- range $pods }}{{ $volumes = append $volumes (printf "data-%s" .) }}{{ end -}}

{{ include "lance.job" (dict "root" . "program" "prepare" "hook" "pre-install,pre-upgrade,pre-rollback" "weight" 20
  "rules" (list
    (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $pods "verbs" (list "get"))
    (dict "apiGroups" (list "") "resources" (list "persistentvolumeclaims") "resourceNames" $volumes "verbs" (list "get")))
  "env" (dict "MOVE_INTERVAL" .Values.update.moveInterval "NODES" .Values.nodes "TLS" (include "lance.tlsMode" .) "ALLOW_FEWER_REPLICAS" .Values.update.allowFewerReplicas)
  "sources" (include "lance.credentials" (dict "root" . "optional" true) | fromYamlArray)) }}

{{- $sources := include "lance.credentials" (dict "root" . "optional" false) | fromYamlArray -}}
{{- range .Values.users -}}
{{- $item := dict "key" (dig "existingSecret" "key" "password" .) "path" (printf "users/%s" .name) -}}
{{- $sources = append $sources (dict "secret" (dict "name" (include "lance.userSecret" (list $ .)) "items" (list $item))) -}}
{{- end -}}
{{- $args := list -}}
{{- with include "lance.resources" . -}}
{{- $sources = append $sources (dict "configMap" (dict "name" (printf "%s-resources" $name))) -}}
{{- $args = list "/etc/lance-client/resources.toml" -}}
{{- with $.Values.apply.prune }}{{ $args = concat $args (list "--prune" (join "," .)) }}{{ end -}}
{{- /* --reuse-values drops the values of a failed revision, although its Job may have applied them. */ -}}
{{- $previous := lookup "v1" "Secret" $.Release.Namespace (printf "sh.helm.release.v1.%s.v%d" $.Release.Name (sub $.Release.Revision 1)) -}}
{{- $applied := lookup "v1" "ConfigMap" $.Release.Namespace (printf "%s-resources" $name) | dig "data" "resources.toml" "" -}}
{{- $is_doubtful := and (eq (dig "metadata" "labels" "status" "" $previous) "failed") (ne (trim $applied) (trim .)) -}}
{{- if and $.Values.apply.allowDeletion (not $is_doubtful) }}{{ $args = append $args "--yes" }}{{ end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-resources
  labels: {{- include "lance.labels" $ | nindent 4 }}
data:
  resources.toml: | {{- trim . | nindent 4 }}
{{- end }}

{{- include "lance.job" (dict "root" . "program" "update" "hook" "post-install,post-upgrade,post-rollback" "weight" 30
  "rules" (list
    (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $pods "verbs" (list "get" "delete"))
    (dict "apiGroups" (list "") "resources" (list "pods/eviction") "resourceNames" $pods "verbs" (list "create"))
    (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $name) "verbs" (list "get")))
  "env" (dict "MOVE_INTERVAL" .Values.update.moveInterval "PAUSE_SECONDS" .Values.update.pauseSeconds "SCALE_DOWN" true "BALANCE" .Values.update.balance "FINISH_UPGRADE" .Values.finishUpgrade)
  "args" $args "sources" $sources) }}
