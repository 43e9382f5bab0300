{{/* Empty if websites are off. "helm upgrade --reuse-values" can leave both values out. */}}
{{- define "partstore.servesWebsites" -}}
{{- if or (.Values.website).enabled (.Values.ingress.website).enabled }}true{{ end }}
{{- end }}

{{/* The settings that the other resources depend on. */}}
{{- define "partstore.fixedSettings" -}}
data_dir: /data
{{- with untilStep 1 (int .Values.persistence.drives) 1 }}
store_dirs: [{{ range . }}/drive{{ . }}, {{ end }}]
{{- end }}
seeds: {{ include "partstore.name" . }}-peers:7072
s3_listen: ":9000"
console_listen: ":9001"
{{- if include "partstore.servesWebsites" . }}
website_listen: ":9002"
{{- end }}
admin_listen: ":7073"
cluster_secret_file: /secrets/cluster_secret
sealing_keys_file: /secrets/sealing_keys
admin_token_file: /secrets/admin_token
{{- if not .Values.root.existingSecret }}
access_key_id: {{ quote .Values.root.accessKeyId }}
secret_access_key_file: /secrets/secret_access_key
{{- end }}
{{- if .Values.metrics.serviceMonitor.enabled }}
admin_tokens_file: /secrets/admin_tokens
{{- end }}
{{- if .Values.tls.existingSecret }}
client_tls_cert: /tls/tls.crt
client_tls_key: /tls/tls.key
{{- end }}
{{- if .Values.provisioning }}
provision_file: /provisioning/provision.yaml
{{- end }}
{{- end }}

{{/* The settings that .Values.settings can replace. */}}
{{- define "partstore.defaultSettings" -}}
log_format: json
{{- range $port, $ingress := .Values.ingress }}
{{- if .enabled }}
{{ $port }}_url: http{{ if or .tlsSecret .https }}s{{ end }}://{{ .host }}{{ .path | default "" | trimSuffix "/" }}
{{- if eq $port "website" }}
website_domains: {{ quote .host }}
{{- end }}
{{- if .virtualHosts }}
base_domains: {{ quote .host }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "partstore.environment" -}}
{{- $fixed := include "partstore.fixedSettings" . | fromYaml }}
{{- $reserved := concat (keys $fixed) (list "name" "advertise" "bootstrap_expect" "access_key_id" "qingstor_listen" "client_listen" "peer_listen" "gossip_listen") }}
{{- $settings := merge (include "partstore.defaultSettings" . | fromYaml) $fixed }}
{{- range $key, $value := .Values.settings }}
  {{- if has $key $reserved }}
    {{- fail (printf "settings.%s is managed by the chart; remove it" $key) }}
  {{- end }}
  {{- $_ := set $settings $key $value }}
{{- end }}
{{- $hasNamespace := false }}
{{- range .Values.extraEnv }}
  {{- if eq .name "POD_NAMESPACE" }}{{ $hasNamespace = true }}{{ end }}
  {{- if and (hasPrefix "PARTSTORE_" .name) (has (trimPrefix "PARTSTORE_" .name | lower) (concat $reserved (keys $settings))) }}
    {{- fail (printf "extraEnv: %s is already set by the chart or by settings; remove it" .name) }}
  {{- end }}
{{- end -}}
- name: PARTSTORE_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: PARTSTORE_ADVERTISE
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
{{- if not $hasNamespace }}
# For the kubectl commands that health prints.
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
{{- end }}
# Only pods whose number is below PARTSTORE_BOOTSTRAP_EXPECT may start a cluster.
- name: STATEFULSET_POD_INDEX
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
- name: PARTSTORE_BOOTSTRAP_EXPECT
  valueFrom: {configMapKeyRef: {name: {{ include "partstore.name" . }}-bootstrap, key: expect}}
{{- with .Values.root }}
{{- if .existingSecret }}
- name: PARTSTORE_ACCESS_KEY_ID
  valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: {{ quote .accessKeyIdKey }}}}
- name: PARTSTORE_SECRET_ACCESS_KEY
  valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: {{ quote .secretAccessKeyKey }}}}
{{- end }}
{{- end }}
{{- range $key, $value := $settings }}
- {name: PARTSTORE_{{ upper $key }}, value: {{ include "partstore.settingText" (list $value) | quote }}}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Takes a list with one value. Helm reads "off" as false and prints 1000000 as 1e+06, and Kubernetes expands $(NAME). */}}
{{- define "partstore.settingText" -}}
{{- $value := first . }}
{{- if kindIs "bool" $value }}
  {{- ternary "on" "off" $value }}
{{- else if or (kindIs "string" $value) (kindIs "slice" $value) }}
  {{- join "," $value | replace "$" "$$" }}
{{- else }}
  {{- toJson $value }}
{{- end }}
{{- end }}
