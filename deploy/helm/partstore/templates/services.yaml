# Nodes and Prometheus find all nodes by this name.
apiVersion: v1
kind: Service
metadata: {{- include "partstore.metadata" (list . "-peers" (dict "app.kubernetes.io/component" "peers")) | nindent 2 }}
spec:
  clusterIP: None
  # A node needs its seeds to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "partstore.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 7071, targetPort: peer}
    - {name: gossip, port: 7072, targetPort: gossip}
    - {name: gossip-udp, port: 7072, targetPort: gossip-udp, protocol: UDP}
    - {name: admin, port: 7073, targetPort: admin}
---
{{- $protocol := empty .Values.tls.existingSecret | ternary "" ", appProtocol: https" }}
# For clients.
apiVersion: v1
kind: Service
metadata: {{- include "partstore.metadata" (list . "" dict) | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "partstore.selector" . | nindent 4 }}
  ports:
    {{- with .Values.service }}
    - {name: s3, port: {{ .port | default 9000 }}, targetPort: s3{{ with .nodePort }}, nodePort: {{ . }}{{ end }}{{ $protocol }}}
    {{- end }}
    - {name: qingstor, port: 7070, targetPort: qingstor{{ $protocol }}}
    {{- if eq .Values.service.type "ClusterIP" }}
    - {name: console, port: 9001, targetPort: console{{ $protocol }}}
    {{- end }}
    {{- if include "partstore.servesWebsites" . }}
    - {name: website, port: 9002, targetPort: website{{ $protocol }}}
    {{- end }}
{{- if eq (include "partstore.consoleService" .) (print (include "partstore.name" .) "-console") }}
{{- $console := .Values.consoleService | default dict }}
---
apiVersion: v1
kind: Service
metadata: {{- include "partstore.metadata" (list . "-console" dict) | nindent 2 }}
  {{- with $console.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $console.type | default "ClusterIP" }}
  selector: {{- include "partstore.selector" . | nindent 4 }}
  ports:
    - {name: console, port: {{ $console.port | default 9001 }}, targetPort: console{{ with $console.nodePort }}, nodePort: {{ . }}{{ end }}{{ $protocol }}}
{{- end }}
