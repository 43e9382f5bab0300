{{- if (.Values.serviceAccount).create -}}
apiVersion: v1
kind: ServiceAccount
{{- $metadata := include "partstore.metadata" (list . "" dict) | fromYaml }}
{{- $_ := set $metadata "name" (.Values.serviceAccountName | default $metadata.name) }}
metadata: {{- toYaml $metadata | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
