{{/* Refuses combinations of values. values.schema.json checks single values. */}}
{{- define "partstore.checks" -}}
{{- $name := include "partstore.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) }}
  {{- fail (printf "the name %q must start with a letter and have at most 52 letters, digits and hyphens; set fullnameOverride" $name) }}
{{- end }}
{{- with .Values }}
  {{- if and .persistence.existingClaim (gt (mul .replicas .persistence.drives) 1) }}
    {{- fail "persistence.existingClaim needs replicas: 1 and persistence.drives: 1, because drives cannot share a volume" }}
  {{- end }}
  {{- range $port, $ingress := .ingress }}
    {{- if and $ingress.enabled (not $ingress.host) }}
      {{- fail (printf "set ingress.%s.host" $port) }}
    {{- end }}
    {{- if and $ingress.parentRefs (or $ingress.className $ingress.tlsSecret) }}
      {{- fail (printf "ingress.%s has parentRefs, so its Gateway has the class and the certificate; remove className and tlsSecret" $port) }}
    {{- end }}
  {{- end }}
  {{- if and .ingress.s3.enabled .ingress.console.enabled (eq .ingress.s3.host .ingress.console.host) }}
    {{- fail "ingress.console.host must differ from ingress.s3.host, or an uploaded page could steal console sessions" }}
  {{- end }}
  {{- if (.ingress.website).enabled }}
    {{- $sites := .ingress.website }}
    {{- range $port, $other := omit .ingress "website" }}
      {{- if and .enabled (or (hasSuffix (print "." $sites.host) (print "." .host)) (has .host $sites.extraHosts)) }}
        {{- fail (printf "ingress.website includes ingress.%s.host; give websites a domain of their own" $port) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if and .metrics.prometheusRule.enabled (not .metrics.serviceMonitor.enabled) }}
    {{- fail "metrics.prometheusRule needs metrics.serviceMonitor.enabled, because the alerts select its job" }}
  {{- end }}
  {{- if and .metrics.serviceMonitor.enabled (ne (empty .tls.existingSecret) (empty .metrics.serviceMonitor.tlsConfig)) }}
    {{- fail "set both tls.existingSecret and metrics.serviceMonitor.tlsConfig (with the certificate's serverName), or neither" }}
  {{- end }}
  {{- range $value, $labels := pick . "podLabels" "commonLabels" }}
    {{- if hasKey ($labels | default dict) "app.kubernetes.io/name" }}
      {{- fail (printf "%s cannot set app.kubernetes.io/name, because it selects the pods" $value) }}
    {{- end }}
  {{- end }}
  {{- range $value, $service := pick . "service" "consoleService" }}
    {{- if and $service.nodePort (eq ($service.type | default "ClusterIP") "ClusterIP") }}
      {{- fail (printf "%s.nodePort needs the type NodePort or LoadBalancer" $value) }}
    {{- end }}
  {{- end }}
  {{- if has (int .service.port) (list 7070 9001 9002) }}
    {{- fail "service.port cannot be 7070, 9001 or 9002, which are those of QingStor, the console and websites" }}
  {{- end }}
  {{- if and (.consoleService).type (ne .consoleService.type "ClusterIP") (not .consoleService.enabled) }}
    {{- fail "consoleService.type needs consoleService.enabled" }}
  {{- end }}
  {{- if and (.serviceAccount).annotations (not .serviceAccount.create) }}
    {{- fail "serviceAccount.annotations needs serviceAccount.create" }}
  {{- end }}
  {{- if and (.networkPolicy).enabled .metrics.serviceMonitor.enabled (not .networkPolicy.admin) }}
    {{- fail "add your Prometheus to networkPolicy.admin, or it cannot scrape the nodes" }}
  {{- end }}
  {{- if and .persistence.existingClaim .persistence.annotations }}
    {{- fail "persistence.annotations does not apply to persistence.existingClaim; annotate that claim yourself" }}
  {{- end }}
  {{- $annotations := .persistence.annotations | default dict }}
  {{- range ((lookup "apps/v1" "StatefulSet" $.Release.Namespace $name).spec).volumeClaimTemplates }}
    {{- if ne (toJson $annotations) (.metadata.annotations | default dict | toJson) }}
      {{- fail "Kubernetes cannot change persistence.annotations after the install; undo the change, and use \"kubectl annotate pvc\"" }}
    {{- end }}
  {{- end }}
  {{- range $key, $_ := pick (.settings | default dict) "secret_access_key" "cluster_secret" "sealing_keys" "admin_token" }}
    {{- fail (printf "settings.%s is a secret; put it in the Secret that existingSecret names" $key) }}
  {{- end }}
{{- end }}
{{- end }}
