{{- /* Refuses the values for which values.schema.json could not give a clear message. It makes no object. */}}
{{- $name := include "qvt.name" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) }}
  {{- fail (printf "name: %q cannot name the service. Set name to at most 52 of a-z, 0-9 and -, with a letter first and no - last" $name) }}
{{- end }}

{{- $redis := .Values.redis }}
{{- if eq .Values.store "sqlite" }}
  {{- if gt (int .Values.replicas) 1 }}
    {{- fail (printf "replicas is %d, but only one tracker can use a SQLite file. For several, set store=redis" (int .Values.replicas)) }}
  {{- else if or $redis.url $redis.urlKey $redis.secret }}
    {{- fail "redis has values, but store is sqlite. Set store=redis, or remove them" }}
  {{- end }}
{{- else if not (or $redis.url $redis.urlKey) }}
  {{- fail "store is redis, but Redis has no address. Set redis.url, or redis.secret and redis.urlKey" }}
{{- else if and $redis.url $redis.urlKey }}
  {{- fail "redis.url and redis.urlKey are both set. Remove one of them" }}
{{- else if $redis.urlKey }}
  {{- if not $redis.secret }}{{ fail "redis.urlKey needs redis.secret" }}{{ end }}
{{- else if not (regexMatch `^(redis|valkey)s?(\+sentinel|\+cluster)?://\S+$` $redis.url) }}
  {{- fail "redis.url must look like redis://HOST:PORT, redis+sentinel://HOSTS/MASTER or redis+cluster://HOSTS, with rediss for TLS; valkey and valkeys work too" }}
{{- else if regexMatch `[,;?&#][^@]*=[^@]*$` $redis.url }}
  {{- fail "redis.url takes no options such as NAME=VALUE. Put a password into redis.secret" }}
{{- else if and (contains "@" $redis.url) (not (regexMatch `^[^:]+://[^:@]*:@[^@]+$` $redis.url)) }}
  {{- fail "redis.url must have no password, because every reader of the pods would see it. Write USER:@HOST, and put the password into redis.secret" }}
{{- end }}

{{- if and .Values.tls.secret .Values.auth.secret }}
  {{- if .Values.insecure }}{{ fail "insecure is true, but TLS and tokens are still on. Make tls.secret or auth.secret empty, or both" }}{{ end }}
{{- else if not .Values.insecure }}
  {{- fail (printf "%s.secret is empty. Name a secret, or set insecure=true if something else keeps strangers out" (empty .Values.tls.secret | ternary "tls" "auth")) }}
{{- end }}

{{- $sources := dict
  "store" "store and redis.url"
  "tls-cert" "tls.secret"
  "tls-key" "tls.secret"
  "auth-file" "auth.secret"
  "redis-password-file" "redis.secret and redis.passwordKey"
  "insecure" "insecure" }}
{{- $ports := dict "grpc-listen" "7070" "http-listen" "7080" }}
{{- range $flag, $value := .Values.settings }}
  {{- if hasKey $sources $flag }}
    {{- fail (printf "settings.%s: the chart derives this flag from its own values. Set %s instead, outside of settings" $flag (get $sources $flag)) }}
  {{- else if hasKey $ports $flag }}
    {{- $port := get $ports $flag }}
    {{- if not (has $value (list (print "[::]:" $port) (print "0.0.0.0:" $port))) }}
      {{- fail (printf "settings.%s: the services connect to the pod's address at port %s. Write [::]:%s, which is the default, or 0.0.0.0:%s for IPv4 alone" $flag $port $port $port) }}
    {{- end }}
  {{- else if has $flag (list "help" "version") }}
    {{- fail (printf "settings.%s: with this flag, qvtd would not serve. Remove it" $flag) }}
  {{- else if not (has $flag ($.Files.Lines "files/flags" | compact)) }}
    {{- fail (printf "settings.%s: qvtd has no such flag. Write a name from qvtd --help, without the first two dashes" $flag) }}
  {{- else if and (eq $flag "tls-client-auth") (eq (toString $value | lower) "require") }}
    {{- fail "settings.tls-client-auth: with require, the probes would fail, because they show no certificate. Use request" }}
  {{- end }}
{{- end }}

{{- range $value := list "commonLabels" "podLabels" }}
  {{- if hasKey (get $.Values $value | default dict) "app" }}
    {{- fail (printf "%s.app: the chart selects its pods by this label. Set the value `name` instead" $value) }}
  {{- end }}
{{- end }}
