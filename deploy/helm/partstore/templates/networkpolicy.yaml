{{- if (.Values.networkPolicy).enabled }}
{{- $name := include "partstore.name" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "partstore.metadata" (list . "" dict) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "partstore.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "partstore.selector" . | nindent 14 }}
    - ports: [{port: 7073}]
      from:
        - podSelector:
            matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [{{ $name }}-check, {{ $name }}-backup]}]
        {{- with .Values.networkPolicy.admin }}{{ toYaml . | nindent 8 }}{{ end }}
    - ports: [{port: 9000}, {port: 7070}, {port: 9001}{{ if include "partstore.servesWebsites" . }}, {port: 9002}{{ end }}]
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
