{{- include "partstore.checks" . }}
{{- $name := include "partstore.name" . }}
{{- $pod := include "partstore.pod" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "partstore.metadata" (list . "" dict) | nindent 2 }}
  annotations:
    # Tells the next upgrade whether it restarts the pods.
    checksum/pod-template: {{ sha256sum $pod | quote }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No node becomes ready until the others have started.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy }}
    {{- if eq .Values.updateStrategy "OnDelete" }}
    rollingUpdate: null
    {{- else }}
    # Without this, Kubernetes can recreate an unready pod from the old template, and delete it again, in a loop.
    rollingUpdate: {partition: 0}
    {{- end }}
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "partstore.selector" . | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  {{- if not .Values.persistence.existingClaim }}
  volumeClaimTemplates:
    {{- range include "partstore.drives" . | splitList " " }}
    - metadata:
        name: {{ . }}
        {{- with $.Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.persistence.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ $.Values.persistence.size }}}
    {{- end }}
  {{- end }}
