{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "partstore.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "partstore.selector" $ | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: admin
      path: /metrics
      interval: {{ .interval }}
      scheme: http{{ if $.Values.tls.existingSecret }}s{{ end }}
      {{- with .tlsConfig }}
      tlsConfig: {{- toYaml . | nindent 8 }}
      {{- end }}
      authorization:
        credentials: {name: {{ include "partstore.secret" $ | quote }}, key: metrics_token}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ include "partstore.job" $ | quote }}}
        # A pod keeps its name when its address changes.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- end }}
