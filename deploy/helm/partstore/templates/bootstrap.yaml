# How many empty pods start a new cluster; if empty, they only join one. A change here restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "partstore.metadata" (list . "-bootstrap" dict) | nindent 2 }}
data:
  expect: "{{ .Values.bootstrap | ternary (int .Values.replicas) "" }}"
