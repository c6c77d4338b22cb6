apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ccr
spec:
  replicas: 3
  serviceName: ccr
  podManagementPolicy: Parallel # a node that recovers may need the others
  selector:
    matchLabels: { app: ccr }
  template:
    metadata:
      labels: { app: ccr }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: node
          image: localhost/ccr
          command:
            - ccr-node
            - --node=$(POD)
            - --data=$(CCR_DATA)
            - --host=$(POD).ccr
            - --listen=0.0.0.0:7400
            - --http=0.0.0.0:7480
            - --peer=ccr-0=ccr-0.ccr:7400 # the nodes find each other through this one
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: CCR_DATA, value: /var/lib/ccr/data } # ccrctl reads it too
          ports:
            - { name: manager, containerPort: 7400 }
            - { name: location, containerPort: 7401 }
            - { name: files, containerPort: 7402 }
            - { name: http, containerPort: 7480 }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 512Mi }
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            timeoutSeconds: 15
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: data, mountPath: /var/lib/ccr/data }
            - { name: certificate, mountPath: /var/lib/ccr/data/tls, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: certificate
          secret: { secretName: ccr-tls, defaultMode: 0440 }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: ccr
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a node that is drained or starting must still be reached
  selector: { app: ccr }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ccr
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: ccr }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ccr-nodes
spec:
  podSelector:
    matchLabels: { app: ccr }
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: ccr }
      ports:
        - port: manager
        - port: location
        - port: files
    - ports:
        - port: http
