{{- define "partstore.affinity" -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "partstore.selector" . | fromYaml)) }}
{{- $affinity := dict }}
{{- if eq .Values.antiAffinity "required" }}
  {{- $_ := set $affinity "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term)) }}
{{- else if eq .Values.antiAffinity "preferred" }}
  {{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term))) }}
{{- end }}
{{- range $kind, $rules := .Values.affinity }}
  {{- $_ := set $affinity $kind $rules }}
{{- end }}
{{- toYaml $affinity }}
{{- end }}
