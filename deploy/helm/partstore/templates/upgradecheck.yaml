{{- /*
With podManagementPolicy: Parallel, Kubernetes restarts a pod even if one with a lower number is down,
and it deletes pods that still hold data. This Job runs before Helm changes anything.
*/}}
{{- if .Release.IsUpgrade }}
{{- $name := include "partstore.name" . }}
{{- $replicas := int .Values.replicas }}

{{- /* The running nodes have the Secrets and the size of the installed release. A client-side dry run cannot look them up. */}}
{{- $running := $replicas }}
{{- $secrets := dict "secrets" (include "partstore.secret" .) "tls" .Values.tls.existingSecret }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $running = int .spec.replicas }}
  {{- $_ := set $secrets "tls" "" }}
  {{- range .spec.template.spec.volumes }}
    {{- if and .secret (hasKey $secrets .name) }}{{ $_ := set $secrets .name .secret.secretName }}{{ end }}
  {{- end }}
{{- end }}

{{- /* "helm upgrade --reuse-values" can leave skipUpgradeChecks out. */}}
{{- $checks := dict }}
{{- if not (.Values.skipUpgradeChecks).health }}
  {{- $_ := set $checks "health" (list "wait" "--for" "healthy" "--timeout" "1m") }}
{{- end }}
{{- if and (lt $replicas $running) (not (.Values.skipUpgradeChecks).scaleDown) }}
  {{- $args := list "node" "ok-to-remove" }}
  {{- range untilStep $replicas $running 1 }}{{ $args = append $args (print $name "-" .) }}{{ end }}
  {{- $_ := set $checks "scale-down" $args }}
{{- end }}

{{- /* Only pods that stay are asked, because a decommissioned node knows no leader. */}}
{{- $addresses := list }}
{{- range until (int (min $replicas $running 3)) }}
  {{- $addresses = append $addresses (printf "%s://%s-%d.%s-peers:7073" (empty $secrets.tls | ternary "http" "https") $name . $name) }}
{{- end }}

{{- if and $checks $addresses }}
apiVersion: batch/v1
kind: Job
metadata: {{- include "partstore.metadata" (list . "-check" dict) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # Less than Helm's default timeout.
  activeDeadlineSeconds: 240
  template:
    metadata:
      # The Services and the PodDisruptionBudget must not select this pod.
      labels:
        app.kubernetes.io/name: {{ print $name "-check" | quote }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- range $field, $value := pick .Values "serviceAccountName" "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
        {{- if $value }}{{ dict $field $value | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
        {{- range $check, $args := $checks }}
        - name: {{ $check }}
          image: {{ include "partstore.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: [/partctl]
          args: {{ toJson $args }}
          env:
            - {name: PARTSTORE_ADMIN, value: {{ join "," $addresses | quote }}}
            - {name: PARTSTORE_ADMIN_TOKEN_FILE, value: /secrets/admin_token}
            {{- if $secrets.tls }}
            # The certificate need not name the pods.
            - {name: PARTSTORE_ADMIN_PINNED_CERT, value: /tls/tls.crt}
            {{- end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: "1", memory: 256Mi}
          securityContext: {{- toYaml $.Values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: secrets, mountPath: /secrets, readOnly: true}
            {{- if $secrets.tls }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
        {{- end }}
      volumes:
        - name: secrets
          secret: {secretName: {{ quote $secrets.secrets }}, items: [{key: admin_token, path: admin_token}]}
        {{- with $secrets.tls }}
        - name: tls
          secret: {secretName: {{ quote . }}, items: [{key: tls.crt, path: tls.crt}]}
        {{- end }}
{{- end }}
{{- end }}
