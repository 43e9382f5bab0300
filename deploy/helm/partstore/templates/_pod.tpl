{{/* The names of a node's volumes, separated by spaces. */}}
{{- define "partstore.drives" -}}
data{{ range untilStep 1 (int .Values.persistence.drives) 1 }} drive{{ . }}{{ end }}
{{- end }}

{{/* The pod template. It must not depend on replicas or bootstrap, because any change restarts the pods. */}}
{{- define "partstore.pod" -}}
{{- $name := include "partstore.name" . }}
{{- $annotations := .Values.podAnnotations | default dict }}
{{- with .Values.provisioning }}
  {{- /* A node reads the document only when it starts. */}}
  {{- $annotations = merge (dict "checksum/provisioning" (toJson . | sha256sum)) $annotations }}
{{- end -}}
metadata:
  labels: {{- include "partstore.podLabels" (list . "") | nindent 4 }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # Service links are variables named PARTSTORE_..., like the settings.
  enableServiceLinks: false
  automountServiceAccountToken: {{ .Values.automountServiceAccountToken }}
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  {{- range $field, $value := pick .Values "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
    {{- if $value }}{{ dict $field $value | toYaml | nindent 2 }}{{ end }}
  {{- end }}
  {{- with include "partstore.serviceAccount" . }}
  serviceAccountName: {{ . }}
  {{- end }}
  affinity: {{- include "partstore.affinity" . | nindent 4 }}
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  containers:
    - name: partd
      image: {{ include "partstore.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [serve]
      env: {{- include "partstore.environment" . | nindent 8 }}
      {{- with .Values.extraEnvFrom }}
      envFrom: {{- toYaml . | nindent 8 }}
      {{- end }}
      ports:
        - {name: qingstor, containerPort: 7070}
        - {name: s3, containerPort: 9000}
        - {name: console, containerPort: 9001}
        {{- if include "partstore.servesWebsites" . }}
        - {name: website, containerPort: 9002}
        {{- end }}
        - {name: peer, containerPort: 7071}
        - {name: gossip, containerPort: 7072}
        - {name: gossip-udp, containerPort: 7072, protocol: UDP}
        - {name: admin, containerPort: 7073}
      startupProbe:
        # The admin port opens once the node has read its data directory, which may be slow.
        httpGet: {path: /livez, port: admin}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 1800
      livenessProbe:
        httpGet: {path: /livez, port: admin}
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        # Fails until a lost volume is rebuilt, so that no other pod is evicted.
        httpGet: {path: "/readyz?check=rebuild", port: admin}
        periodSeconds: 5
        timeoutSeconds: 3
      lifecycle:
        # The Service stops sending requests before the node stops accepting them.
        preStop: {sleep: {seconds: 5}}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{- toYaml .Values.securityContext | nindent 8 }}
      volumeMounts:
        {{- range include "partstore.drives" . | splitList " " }}
        - {name: {{ . }}, mountPath: /{{ . }}}
        {{- end }}
        - {name: secrets, mountPath: /secrets, readOnly: true}
        {{- if .Values.tls.existingSecret }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
        {{- if .Values.provisioning }}
        - {name: provisioning, mountPath: /provisioning, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - name: secrets
      secret: {secretName: {{ include "partstore.secret" . | quote }}}
    {{- with .Values.tls.existingSecret }}
    - name: tls
      secret: {secretName: {{ quote . }}}
    {{- end }}
    {{- if .Values.provisioning }}
    - name: provisioning
      configMap: {name: {{ $name }}-provisioning}
    {{- end }}
    {{- with .Values.persistence.existingClaim }}
    - name: data
      persistentVolumeClaim: {claimName: {{ quote . }}}
    {{- end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
