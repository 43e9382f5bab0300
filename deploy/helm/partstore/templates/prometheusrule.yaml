{{- if .Values.metrics.prometheusRule.enabled }}
{{- $groups := list }}
{{- range $path, $_ := .Files.Glob "generated/*.yml" }}
  {{- $groups = concat $groups ($.Files.Get $path | fromYaml).groups }}
{{- end }}
{{- /* Limit every metric to this release, so that two releases neither repeat nor hide each other's alerts. */}}
{{- $job := printf "job=%q" (include "partstore.job" .) }}
{{- range $groups }}
  {{- range .rules }}
    {{- $expr := regexReplaceAll `(partstore_\w+)(?:\{([^}]*)\})?` .expr (printf "${1}{%s,${2}}" $job) }}
    {{- $_ := set . "expr" ($expr | replace ",}" "}" | replace `job="partstore"` $job) }}
  {{- end }}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "partstore.metadata" (list . "" .Values.metrics.prometheusRule.labels) | nindent 2 }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
