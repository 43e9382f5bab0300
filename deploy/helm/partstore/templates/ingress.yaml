{{- range $port, $ingress := .Values.ingress }}
{{- if .enabled }}
{{- $hosts := list .host }}
{{- if .virtualHosts }}{{ $hosts = append $hosts (print "*." .host) }}{{ end }}
{{- if eq $port "website" }}{{ $hosts = prepend (.extraHosts | default list) (print "*." .host) }}{{ end }}
{{- $service := include (eq $port "console" | ternary "partstore.consoleService" "partstore.name") $ }}
---
{{- if .parentRefs }}
{{- $ports := dict "s3" ($.Values.service.port | default 9000) "console" 9001 "website" 9002 }}
{{- if ne $service (include "partstore.name" $) }}{{ $_ := set $ports "console" (($.Values.consoleService).port | default 9001) }}{{ end }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{- include "partstore.metadata" (list $ (print "-" $port) dict) | nindent 2 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs: {{ toJson .parentRefs }}
  hostnames: {{ toJson $hosts }}
  rules:
    - matches: [{path: {type: PathPrefix, value: {{ .path | default "/" | quote }}}}]
      backendRefs: [{name: {{ quote $service }}, port: {{ get $ports $port }}}]
      # Some gateways would end a transfer after 15 seconds.
      timeouts: {request: 0s}
{{- else }}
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
                name: {{ quote $service }}
                port: {name: {{ $port }}}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
