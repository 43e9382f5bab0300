# Six nodes on six machines, scheme 4+2, for Kubernetes 1.30 or later. Create the Secret
# "partstore" first, and set the image and the volumes: docs/guides/kubernetes.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: partstore
  labels: {app.kubernetes.io/name: partstore}
spec:
  replicas: 6
  serviceName: partstore-peers
  # No node is ready before the others are there.
  podManagementPolicy: Parallel
  # In a rolling update, a node catches up before the next one stops.
  minReadySeconds: 30
  selector:
    matchLabels: {app.kubernetes.io/name: partstore}
  template:
    metadata:
      labels: {app.kubernetes.io/name: partstore}
    spec:
      # The links would be variables named PARTSTORE_..., which partd refuses as unknown settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # Longer than preStop and drain_timeout together.
      terminationGracePeriodSeconds: 40
      affinity:
        # Two nodes on one machine would be lost together.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: partstore}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: partd
          image: partstore:local
          args: [serve]
          env:
            - name: PARTSTORE_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: PARTSTORE_ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - {name: PARTSTORE_DATA_DIR, value: /data}
            # The name leads to all pods.
            - {name: PARTSTORE_SEEDS, value: "partstore-peers:7072"}
            # The replicas that the cluster begins with. Remove this before you add more.
            - {name: PARTSTORE_BOOTSTRAP_EXPECT, value: "6"}
            - {name: PARTSTORE_S3_LISTEN, value: ":9000"}
            - {name: PARTSTORE_CONSOLE_LISTEN, value: ":9001"}
            # Behind an Ingress, set the addresses that browsers use.
            #- {name: PARTSTORE_CONSOLE_URL, value: "https://console.example.com"}
            #- {name: PARTSTORE_S3_URL, value: "https://store.example.com"}
            # Probes and Prometheus come from outside the pod.
            - {name: PARTSTORE_ADMIN_LISTEN, value: ":7073"}
            - {name: PARTSTORE_LOG_FORMAT, value: json}
            - {name: PARTSTORE_ACCESS_KEY_ID, value: root}
            - {name: PARTSTORE_SECRET_ACCESS_KEY_FILE, value: /secrets/secret_access_key}
            - {name: PARTSTORE_CLUSTER_SECRET_FILE, value: /secrets/cluster_secret}
            - {name: PARTSTORE_SEALING_KEYS_FILE, value: /secrets/sealing_keys}
            - {name: PARTSTORE_ADMIN_TOKEN_FILE, value: /secrets/admin_token}
          ports:
            - {name: qingstor, containerPort: 7070}
            - {name: s3, containerPort: 9000}
            - {name: console, containerPort: 9001}
            - {name: peer, containerPort: 7071}
            - {name: gossip, containerPort: 7072}
            - {name: gossip-udp, containerPort: 7072, protocol: UDP}
            - {name: admin, containerPort: 7073}
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 5
            timeoutSeconds: 3
          lifecycle:
            # The Service stops sending clients before the node stops taking them.
            preStop: {sleep: {seconds: 5}}
          resources:
            # No CPU limit: a throttled node is late with its vote.
            requests: {cpu: "1", memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: partstore}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
# By this name nodes find each other, and Prometheus finds all of them.
apiVersion: v1
kind: Service
metadata:
  name: partstore-peers
  labels: {app.kubernetes.io/name: partstore}
spec:
  clusterIP: None
  # A node needs its seeds to become ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: partstore}
  ports:
    - {name: peer, port: 7071, targetPort: peer}
    - {name: admin, port: 7073, targetPort: admin}
---
# For clients and browsers.
apiVersion: v1
kind: Service
metadata:
  name: partstore
  labels: {app.kubernetes.io/name: partstore}
spec:
  selector: {app.kubernetes.io/name: partstore}
  ports:
    - {name: s3, port: 9000, targetPort: s3}
    - {name: qingstor, port: 7070, targetPort: qingstor}
    - {name: console, port: 9001, targetPort: console}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: partstore
  labels: {app.kubernetes.io/name: partstore}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: partstore}
