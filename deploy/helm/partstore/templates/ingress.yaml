{{- range $port, $ingress := .Values.ingress }}
{{- if .enabled }}
{{- $hosts := list .host }}
{{- if .virtualHosts }}{{ $hosts = append $hosts (print "*." .host) }}{{ end }}
{{- if eq $port "website" }}{{ $hosts = prepend (.extraHosts | default list) (print "*." .host) }}{{ end }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{- include "partstore.metadata" (list $ (print "-" $port) dict) | nindent 2 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .tlsSecret }}
  tls:
    - {secretName: {{ quote . }}, hosts: {{ toJson $hosts }}}
  {{- end }}
  rules:
    {{- range $hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: {{ $ingress.path | default "/" }}
            pathType: Prefix
            backend:
              service:
                name: {{ include "partstore.name" $ | quote }}
                port: {name: {{ $port }}}
    {{- end }}
{{- end }}
{{- end }}
