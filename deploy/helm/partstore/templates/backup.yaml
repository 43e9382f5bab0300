{{- /*
A pod whose volume does not mount never starts, and cannot report that. So a second CronJob, without the volume,
tells the cluster to expect backups. Unlike a hook, it cannot fail an installation or an upgrade.
*/}}
{{- if (.Values.backup).existingClaim }}
{{- $name := include "partstore.name" . }}
{{- $tls := .Values.tls.existingSecret }}

{{- /* "helm upgrade --reuse-values" can leave the defaults out. */}}
{{- $backup := .Values.backup }}
{{- $hours := int ($backup.everyHours | default 24) }}
{{- $hour := int (hasKey $backup "hour" | ternary $backup.hour 4) }}
{{- $schedule := printf "0 %d * * %s" $hour (eq $hours 168 | ternary "0" "*") }}
{{- if lt $hours 24 }}{{ $schedule = printf "0 %d-23/%d * * *" (mod $hour $hours) $hours }}{{ end }}

{{- $every := printf "--every=%dh" $hours }}
{{- $create := list "backup" "create" "/backup/store" $every }}
{{- with $backup.keep }}{{ $create = append $create (printf "--keep=%d" (int .)) }}{{ end }}
{{- $expect := list "backup" "schedule" "/backup/store" $every "--no-timer" }}

{{- $addresses := list }}
{{- range until (int (min .Values.replicas 3)) }}
  {{- $addresses = append $addresses (printf "%s://%s-%d.%s-peers:7073" (empty $tls | ternary "http" "https") $name . $name) }}
{{- end }}

{{- range $job, $args := dict "backup" $create "expect" $expect }}
{{- $copies := eq $job "backup" }}
---
apiVersion: batch/v1
kind: CronJob
{{- $metadata := include "partstore.metadata" (list $ (print "-" $job) dict) | fromYaml }}
{{- /* The name of a CronJob has at most 52 characters. */}}
{{- if gt (len $metadata.name) 52 }}
  {{- $_ := set $metadata "name" (printf "%s-%s-%s" (trunc 38 $name) (sha256sum $name | trunc 6) $job) }}
{{- end }}
metadata: {{- toYaml $metadata | nindent 2 }}
spec:
  schedule: {{ quote $schedule }}
  concurrencyPolicy: {{ $copies | ternary "Forbid" "Replace" }}
  jobTemplate:
    spec:
      backoffLimit: {{ $copies | ternary 0 6 }}
      template:
        metadata:
          labels: {{- include "partstore.podLabels" (list $ "-backup") | nindent 12 }}
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          automountServiceAccountToken: false
          {{- with include "partstore.serviceAccount" $ }}
          serviceAccountName: {{ . }}
          {{- end }}
          {{- range $field, $value := pick $.Values "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
            {{- if $value }}{{ dict $field $value | toYaml | nindent 10 }}{{ end }}
          {{- end }}
          securityContext: {{- toYaml $.Values.podSecurityContext | nindent 12 }}
          containers:
            - name: {{ $job }}
              image: {{ include "partstore.image" $ }}
              imagePullPolicy: {{ $.Values.image.pullPolicy }}
              command: [/partctl]
              args: {{ toJson $args }}
              env:
                - {name: PARTSTORE_ADMIN, value: {{ join "," $addresses | quote }}}
                - {name: PARTSTORE_ADMIN_TOKEN_FILE, value: /secrets/admin_token}
                {{- if $tls }}
                - {name: PARTSTORE_ADMIN_PINNED_CERT, value: /tls/tls.crt}
                {{- end }}
              {{- if $copies }}
              resources: {{ toJson ($backup.resources | default dict) }}
              {{- else }}
              resources:
                requests: {cpu: 50m, memory: 64Mi}
                limits: {cpu: "1", memory: 256Mi}
              {{- end }}
              securityContext: {{- toYaml $.Values.securityContext | nindent 16 }}
              volumeMounts:
                - {name: secrets, mountPath: /secrets, readOnly: true}
                {{- if $tls }}
                - {name: tls, mountPath: /tls, readOnly: true}
                {{- end }}
                {{- if $copies }}
                - {name: backup, mountPath: /backup}
                - {name: tmp, mountPath: /tmp}
                {{- end }}
          volumes:
            - name: secrets
              secret: {secretName: {{ include "partstore.secret" $ | quote }}, items: [{key: admin_token, path: admin_token}]}
            {{- with $tls }}
            - name: tls
              secret: {secretName: {{ quote . }}, items: [{key: tls.crt, path: tls.crt}]}
            {{- end }}
            {{- if $copies }}
            - {name: backup, persistentVolumeClaim: {claimName: {{ quote $backup.existingClaim }}}}
            - {name: tmp, emptyDir: {}}
            {{- end }}
{{- end }}
{{- end }}
