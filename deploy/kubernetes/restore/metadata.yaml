# Restores the metadata into the claim of the first pod: docs/guides/kubernetes.md#restore-a-backup.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-partstore-0}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: local # as persistence.storageClass
  resources:
    requests: {storage: 100Gi} # as persistence.size
---
apiVersion: batch/v1
kind: Job
metadata: {name: restore-metadata}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: restore
          image: registry.example.com/partstore:0.8.0
          command: [/partctl, backup, restore, /backup/store, --new-cluster, --name=partstore-0, --data-dir=/data]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: backup, mountPath: /backup}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-partstore-0}}
        - {name: backup, persistentVolumeClaim: {claimName: backups}} # as backup.existingClaim
