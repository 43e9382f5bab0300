{{- with .Values.provisioning -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "partstore.metadata" (list $ "-provisioning" dict) | nindent 2 }}
data:
  provision.yaml: {{ kindIs "string" . | ternary . (print (toYaml .) "\n") | quote }}
{{- end }}
