{{- define "partstore.name" -}}
{{- .Values.fullnameOverride | default (contains "partstore" .Release.Name | ternary .Release.Name (print .Release.Name "-partstore")) -}}
{{- end }}

{{/* Selectors are immutable, and the manifest of 0.3 has only this label. Its value tells releases apart. */}}
{{- define "partstore.selector" -}}
app.kubernetes.io/name: {{ include "partstore.name" . | quote }}
{{- end }}

{{- define "partstore.secret" -}}
{{- .Values.existingSecret | default (include "partstore.name" .) -}}
{{- end }}

{{- define "partstore.image" -}}
{{- with .Values.image }}
{{- print .repository ":" (.tag | default $.Chart.AppVersion) (empty .digest | ternary "" (print "@" .digest)) | quote }}
{{- end }}
{{- end }}

{{/* Alerts aggregate by job, so each cluster needs its own. */}}
{{- define "partstore.job" -}}
{{ .Release.Namespace }}/{{ include "partstore.name" . }}
{{- end }}

{{/* Takes a list: the root context, a suffix for the name, and additional labels. */}}
{{- define "partstore.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "partstore.name" $root) (index . 1) | quote }}
{{- with $root.Release.Namespace }}
namespace: {{ quote . }}
{{- end }}
labels: {{- merge (include "partstore.selector" $root | fromYaml) (last . | default dict) ($root.Values.commonLabels | default dict) | toYaml | nindent 2 }}
{{- end }}

{{/* Takes a list: the root context, and a suffix for the name. With a suffix, the Services and the disruption budget leave the pod out. */}}
{{- define "partstore.podLabels" -}}
{{- $root := first . }}
{{- $own := dict "app.kubernetes.io/name" (print (include "partstore.name" $root) (last .)) }}
{{- merge $own ($root.Values.podLabels | default dict) ($root.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{/* Empty for the namespace's default account. */}}
{{- define "partstore.serviceAccount" -}}
{{- with .Values.serviceAccountName | default (empty (.Values.serviceAccount).create | ternary "" (include "partstore.name" .)) }}{{ quote . }}{{ end }}
{{- end }}

{{/* The name of the Service that has the console's port. It is empty if there is none. */}}
{{- define "partstore.consoleService" -}}
{{- $internal := eq .Values.service.type "ClusterIP" }}
{{- if or (.Values.consoleService).enabled (and .Values.ingress.console.enabled (not $internal)) }}
  {{- include "partstore.name" . }}-console
{{- else if $internal }}
  {{- include "partstore.name" . }}
{{- end }}
{{- end }}
