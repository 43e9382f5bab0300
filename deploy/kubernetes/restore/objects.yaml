# Stores the object data in the restored cluster: docs/guides/kubernetes.md#restore-a-backup.
apiVersion: batch/v1
kind: Job
metadata: {name: restore-objects}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: partstore-backup} # which the chart's NetworkPolicy admits
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: repair
          image: registry.example.com/partstore:0.8.0
          command: [/partctl, backup, repair, /backup/store]
          env:
            - {name: PARTSTORE_ADMIN_TOKEN_FILE, value: /secrets/admin_token}
            # With tls.existingSecret, use https, mount that Secret, and set PARTSTORE_ADMIN_PINNED_CERT to its tls.crt.
            - {name: PARTSTORE_ADMIN, value: "http://partstore-0.partstore-peers:7073"}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: secrets, mountPath: /secrets, readOnly: true}
            - {name: backup, mountPath: /backup}
      volumes:
        - {name: secrets, secret: {secretName: partstore, items: [{key: admin_token, path: admin_token}]}}
        - {name: backup, persistentVolumeClaim: {claimName: backups}} # as backup.existingClaim
