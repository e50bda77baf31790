{{- /* The checks refuse combinations of values that the schema cannot explain. */ -}}
{{- $name := include "lance.name" . -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,48}[a-z0-9])?$" $name) -}}
{{- fail (printf "%q cannot name a StatefulSet and its services: set fullnameOverride to at most 50 lowercase letters, digits and hyphens, beginning with a letter" $name) -}}
{{- end -}}
{{- include "lance.checkListeners" . -}}
{{- with .Values -}}
{{- if and .tls.certManager.enabled .tls.existingSecret -}}
{{- fail "set either tls.certManager.enabled or tls.existingSecret" -}}
{{- end -}}
{{- if and .tls.certManager.enabled (not .tls.certManager.issuerRef.name) -}}
{{- fail "tls.certManager.enabled needs tls.certManager.issuerRef.name" -}}
{{- end -}}
{{- if ne .external.type "ClusterIP" -}}
{{- if and (eq .external.type "NodePort") (eq (int .external.port) 9092) -}}
{{- fail "external.type=NodePort needs external.port: the node port, usually from 30000 to 32767" -}}
{{- end -}}
{{- if and (not .external.allowInsecure) (or (ne (include "lance.tlsMode" $) "required") (not .auth.enabled) .auth.allowAnonymous) -}}
{{- fail (printf "external.type=%s would admit clients from outside without TLS or authentication: require both, or set external.allowInsecure=true" .external.type) -}}
{{- end -}}
{{- end -}}
{{- if and (or .users .acls .rules) (not .auth.enabled) -}}
{{- fail "users, acls and rules need auth.enabled=true" -}}
{{- end -}}
{{- if and (or .auth.issuers (include "lance.trustsAccounts" $)) (not (and .auth.enabled .tls.enabled)) -}}
{{- fail "auth.issuers and auth.serviceAccounts need auth.enabled=true and tls.enabled=true" -}}
{{- end -}}
{{- $seen := list "admin" -}}
{{- range .users -}}
{{- if has .name $seen -}}
{{- fail (printf "users: the name %q is taken, by another user or by the chart's administrator" .name) -}}
{{- end -}}
{{- $seen = append $seen .name -}}
{{- end -}}
{{- if and .apply.prune (not .apply.allowDeletion) -}}
{{- fail "apply.prune deletes what the values do not name: confirm it with apply.allowDeletion=true" -}}
{{- end -}}
{{- if and (has "topics" .apply.prune) (not .topics) -}}
{{- fail "apply.prune would delete all topics, because the values name none: is a values file missing? lnc topic delete removes a last topic" -}}
{{- end -}}
{{- if and .console.ingress.enabled (not (and .console.enabled .console.ingress.host .console.trustedProxies)) -}}
{{- fail "console.ingress.enabled needs console.enabled, console.ingress.host, and the network of the ingress controller in console.trustedProxies" -}}
{{- end -}}
{{- with include "lance.remote" $ | fromJson -}}
{{- if not .endpoint -}}
{{- fail "remote.url needs remote.endpoint, the address of the S3 server" -}}
{{- end -}}
{{- if and (not .allowPlaintext) (or (hasPrefix "http://" .endpoint) (hasPrefix "http://" (.stsEndpoint | default ""))) -}}
{{- fail "an endpoint of remote has no encryption: use https://, or set remote.allowPlaintext=true" -}}
{{- end -}}
{{- if ne 1 (list .credentialsSecret .stsEndpoint (dig "remote" "credentials" "" $.Values.config) | compact | len) -}}
{{- fail "remote.url needs exactly one of remote.credentialsSecret, remote.webIdentity.stsEndpoint and config.remote.credentials" -}}
{{- end -}}
{{- if and .kmsKeyId (ne (.serverSideEncryption | default "") "aws:kms") -}}
{{- fail "remote.kmsKeyId needs remote.serverSideEncryption=aws:kms" -}}
{{- end -}}
{{- if and .roleArn (not .stsEndpoint) -}}
{{- fail "remote.webIdentity.roleArn needs remote.webIdentity.stsEndpoint" -}}
{{- end -}}
{{- if gt (mul 2 (include "lance.bytes" .cacheSize)) (include "lance.bytes" $.Values.storage.size | int64) -}}
{{- fail (printf "remote.cacheSize=%s would take more than half of storage.size=%s" .cacheSize $.Values.storage.size) -}}
{{- end -}}
{{- else -}}
{{- if or (.remote).endpoint (.remote).credentialsSecret (.remote).copyAll (.remote).serverSideEncryption (.remote).kmsKeyId -}}
{{- fail "the values of remote have no effect without remote.url" -}}
{{- end -}}
{{- end -}}
{{- if dig "tls" "require_client_cert" false .config -}}
{{- fail "config.tls.require_client_cert would shut out the chart's Jobs, which log in with a token" -}}
{{- end -}}
{{- end -}}
