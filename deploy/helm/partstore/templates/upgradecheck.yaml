{{- /*
With podManagementPolicy: Parallel, Kubernetes may restart a pod even if one with a lower number is down, and it deletes
pods that still hold data. So the Job "check" runs before Helm changes anything. The Job "hold" then keeps a rollback possible.
*/}}
{{- $argo := (.Values.argocd).hooks }}
{{- if or .Release.IsUpgrade $argo }}
{{- $name := include "partstore.name" . }}
{{- $replicas := int .Values.replicas }}
{{- /* "helm upgrade --reuse-values" can leave skipUpgradeChecks out. */}}
{{- $skip := .Values.skipUpgradeChecks | default dict }}

{{- /* The running nodes have the Secrets and the size of the installed release. Argo CD and a client-side dry run cannot look them up. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $running := $replicas }}
{{- $secrets := dict "secrets" (include "partstore.secret" .) "tls" .Values.tls.existingSecret }}
{{- /* An account that this upgrade creates does not exist yet. */}}
{{- $account := empty (.Values.serviceAccount).create | ternary .Values.serviceAccountName "" }}
{{- $sameImage := false }}
{{- $onlyAdds := false }}
{{- with $installed }}
  {{- $running = int .spec.replicas }}
  {{- $account = $account | default .spec.template.spec.serviceAccountName }}
  {{- $_ := set $secrets "tls" "" }}
  {{- range .spec.template.spec.volumes }}
    {{- if and .secret (hasKey $secrets .name) }}{{ $_ := set $secrets .name .secret.secretName }}{{ end }}
  {{- end }}
  {{- range .spec.template.spec.containers }}
    {{- if eq .name "partd" }}{{ $sameImage = eq (quote .image) (include "partstore.image" $) }}{{ end }}
  {{- end }}
  {{- $checksum := get (.metadata.annotations | default dict) "checksum/pod-template" }}
  {{- $onlyAdds = and (gt $replicas $running) $sameImage (eq $checksum (include "partstore.pod" $ | sha256sum)) }}
{{- end }}

{{- /* The upgrade may be the fix of an install that has never started. */}}
{{- $noneReady := not ($installed.status).readyReplicas }}
{{- $ifFormed := list }}
{{- if and $noneReady (or .Values.bootstrap $skip.health) }}{{ $ifFormed = list "--if-formed" }}{{ end }}

{{- $jobs := dict "check" (dict) "hold" (dict) }}
{{- if not (or $skip.health $onlyAdds) }}
  {{- $_ := set $jobs.check "health" (concat (list "wait" "--for" "healthy" "--timeout" "1m") $ifFormed) }}
{{- end }}
{{- /* Without a lookup, the names of the next pods are tried. One that the cluster does not know passes. */}}
{{- $end := $running }}
{{- if and $argo (not $installed) }}{{ $end = add $replicas 4 | int }}{{ end }}
{{- if and (lt $replicas $end) (not $skip.scaleDown) }}
  {{- $args := list "node" "ok-to-remove" }}
  {{- range untilStep $replicas $end 1 }}{{ $args = append $args (print $name "-" .) }}{{ end }}
  {{- $_ := set $jobs.check "scale-down" (concat $args (.Values.bootstrap | ternary $ifFormed (list))) }}
{{- end }}
{{- if not (or $sameImage $skip.hold) }}
  {{- $args := concat (list "upgrade" "--hold") $ifFormed }}
  {{- $_ := set $jobs.hold "hold" (empty $installed | ternary (append $args "--if-other-release") $args) }}
{{- end }}

{{- /* Only pods that stay are asked, because a decommissioned node knows no leader. */}}
{{- $addresses := list }}
{{- range until (int (min $replicas $running ($noneReady | ternary $replicas 3))) }}
  {{- $addresses = append $addresses (printf "%s://%s-%d.%s-peers:7073" (empty $secrets.tls | ternary "http" "https") $name . $name) }}
{{- end }}

{{- range $job, $commands := $jobs }}
{{- if and $commands $addresses }}
{{- $order := eq $job "check" | ternary "0" "1" }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "partstore.metadata" (list $ (print "-" $job) dict) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: {{ quote $order }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    {{- if $argo }}
    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/sync-wave: {{ quote $order }}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
    {{- end }}
spec:
  backoffLimit: 0
  # Less than Helm's default timeout.
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels: {{- include "partstore.podLabels" (list $ "-check") | nindent 8 }}
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- with $account }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- range $field, $value := pick $.Values "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
        {{- if $value }}{{ dict $field $value | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      securityContext: {{- toYaml $.Values.podSecurityContext | nindent 8 }}
      containers:
        {{- range $container, $args := $commands }}
        - name: {{ $container }}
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
{{- end }}
