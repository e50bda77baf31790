{{/* The template prints lance.toml. Keys that version 0.3.0 does not know appear only when they are set. */}}
{{- define "lance.config" -}}
{{- $name := include "lance.name" . -}}
{{/* At most three nodes found the cluster and the Job adds the others, so scaling restarts no pod. */}}
{{- $peers := list -}}
{{- range until (int (min 3 .Values.nodes)) -}}
{{- $peers = append $peers (printf "%s-%d.%s:1993" $name . $name) -}}
{{- end -}}
{{- $config := dict
  "node" (dict "data_dir" "/var/lib/lance")
  "network" (dict "bind" "[::]:1992" "peer_bind" "[::]:1993")
  "kafka" (dict "bind" "[::]:9092" "alone" (include "lance.externalAddress" .))
  "http" (dict "bind" "[::]:8080")
  "metrics" (dict "bind" "[::]:9090")
  "replication" (dict "peers" $peers)
  "log" (dict "format" "json")
  "cluster" dict -}}
{{- if .Values.tls.enabled -}}
{{- $_ := set $config "tls" (dict "cert" "/etc/lance-tls/tls.crt" "key" "/etc/lance-tls/tls.key" "ca" "/etc/lance-tls/ca.crt") -}}
{{- if .Values.tls.allowPlaintext -}}
{{- $_ := set $config.tls "allow_plaintext" true -}}
{{- $_ := set $config.cluster "allow_plaintext" true -}}
{{- end -}}
{{- else -}}
{{- $_ := set $config.cluster "insecure" true -}}
{{- end -}}
{{- if .Values.auth.enabled -}}
{{- $_ := set $config "auth" (dict "enabled" true "token_file" "/etc/lance-admin/tokens" "acl" "/etc/lance/acl") -}}
{{- end -}}
{{- with .Values.console -}}
{{- $console := .enabled | ternary dict (dict "enabled" false) -}}
{{- $ingress := .ingress.enabled | ternary .ingress (dict "host" "" "path" "") -}}
{{- range $key, $value := dict "read_only" .readOnly "hide_payloads" .hidePayloads "trusted_proxies" (join "," .trustedProxies) "hosts" $ingress.host "path_prefix" (trimSuffix "/" $ingress.path) -}}
{{- if $value }}{{ $_ := set $console $key $value }}{{ end -}}
{{- end -}}
{{- $_ := set $config "console" $console -}}
{{- end -}}
{{- with .Values.registry -}}
{{- if ne (empty .user) (empty .passwordSecret) }}{{ fail "registry.user and registry.passwordSecret need each other" }}{{ end -}}
{{- $registry := dict -}}
{{- range $key, $value := dict "url" .url "user" .user "password_file" (and .passwordSecret "/etc/lance-registry-password/password") "ca" (and .caSecret "/etc/lance-registry-ca/ca.crt") -}}
{{- if $value }}{{ $_ := set $registry $key $value }}{{ end -}}
{{- end -}}
{{- $_ := set $config "registry" $registry -}}
{{- end -}}
{{- with .Values.mirror -}}
{{- $mirror := dict -}}
{{- range $key, $value := dict "credentials_dir" (and .credentialsSecret "/etc/lance-mirror") "targets" (join "," .targets) -}}
{{- if $value }}{{ $_ := set $mirror $key $value }}{{ end -}}
{{- end -}}
{{- $_ := set $config "mirror" $mirror -}}
{{- end -}}
{{- with include "lance.remote" . | fromJson -}}
{{- $remote := dict "url" .url "endpoint" .endpoint "region" .region "path_style" .pathStyle "cache_bytes" (include "lance.bytes" .cacheSize | int64) -}}
{{- range $key, $value := dict "allow_plaintext" .allowPlaintext "copy_all" .copyAll "ca" (and .caSecret "/etc/lance-remote-ca/ca.crt") "credentials_file" (and .credentialsSecret "/etc/lance-remote-credentials/credentials") "role_arn" .roleArn "server_side_encryption" .serverSideEncryption "kms_key_id" .kmsKeyId -}}
{{- if $value }}{{ $_ := set $remote $key $value }}{{ end -}}
{{- end -}}
{{- with .stsEndpoint -}}
{{- $_ := merge $remote (dict "credentials" "web_identity" "sts_endpoint" . "token_file" "/etc/lance-remote-token/token") -}}
{{- end -}}
{{- $_ := set $config "remote" $remote -}}
{{- end -}}
{{- range $section, $keys := mergeOverwrite $config .Values.config -}}
{{- if $keys }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{ $key }} = {{ toRawJson $value }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- include "lance.listenerTables" . -}}
{{- $issuers := .Values.auth.issuers | default list -}}
{{- with dig "serviceAccounts" "namespaces" list .Values.auth -}}
{{- $subjects := list -}}
{{- range . }}{{ $subjects = append $subjects (printf "system:serviceaccount:%s:*" .) }}{{ end -}}
{{- $issuers = append $issuers (dict
  "url" (dig "serviceAccounts" "issuer" "https://kubernetes.default.svc.cluster.local" $.Values.auth)
  "audience" (dig "serviceAccounts" "audience" "lance" $.Values.auth)
  "prefix" "k8s:"
  "require" (dict "sub" $subjects)
  "jwks_url" "https://kubernetes.default.svc/openid/v1/jwks"
  "jwks_token_file" "/etc/lance-account/token"
  "ca" "/etc/lance-account/ca.crt") -}}
{{- end -}}
{{- range $issuers }}
[[auth.issuer]]
{{- range $key, $value := . }}
{{- if kindIs "map" $value }}
{{- $pairs := list }}
{{- range $claim, $each := $value }}{{ $pairs = append $pairs (printf "%s = %s" (toRawJson $claim) (toRawJson $each)) }}{{ end }}
{{ $key }} = { {{ join ", " $pairs }} }
{{- else }}
{{ $key }} = {{ toRawJson $value }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The template prints the values of tiered storage as one flat JSON object, which is empty without a
bucket. It adds the defaults, because `helm upgrade --reuse-values` of an older release has none. */}}
{{- define "lance.remote" -}}
{{- $flat := dict -}}
{{- if (.Values.remote).url -}}
{{- $flat = dict "endpoint" "" "region" "us-east-1" "pathStyle" true "cacheSize" "1Gi" "audience" "sts.amazonaws.com" -}}
{{- range list (omit .Values.remote "webIdentity") (.Values.remote.webIdentity | default dict) -}}
{{- range $key, $value := . }}{{ $_ := set $flat $key $value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $flat -}}
{{- end }}

{{/* The template prints the bytes of a size such as 20Gi or 1.5T. */}}
{{- define "lance.bytes" -}}
{{- $bytes := regexFind "^[0-9.]+" . | float64 -}}
{{- range until (get (dict "M" 2 "G" 3 "T" 4 "P" 5) (regexFind "[MGTP]" .)) -}}
{{- $bytes = mulf $bytes (hasSuffix "i" $ | ternary 1024 1000) -}}
{{- end -}}
{{- int64 $bytes -}}
{{- end }}

{{/* The template prints the port of an address that begins with http:// or https://. */}}
{{- define "lance.portOf" -}}
{{- $url := urlParse . -}}
{{- regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default (eq $url.scheme "https" | ternary 443 80) -}}
{{- end }}

{{/* The template prints "true" if pods may log in with their service accounts. */}}
{{- define "lance.trustsAccounts" -}}
{{- if dig "serviceAccounts" "namespaces" list .Values.auth }}true{{ end -}}
{{- end }}

{{/* The template prints the file of `lnc apply`, or nothing if the values name no resources. */}}
{{- define "lance.resources" -}}
{{- $users := list -}}
{{- range .Values.users -}}
{{- $users = append $users (dict "name" .name "password_file" (printf "/etc/lance-client/users/%s" .name)) -}}
{{- end -}}
{{- $file := dict -}}
{{- range $kind, $entries := set (pick .Values "topics" "acls" "rules" "quotas") "users" $users -}}
{{- if or $entries (has $kind $.Values.apply.prune) }}{{ $_ := set $file $kind $entries }}{{ end -}}
{{- end -}}
{{- if $file }}{{ toToml $file }}{{ end -}}
{{- end }}
