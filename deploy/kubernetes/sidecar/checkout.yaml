apiVersion: apps/v1
kind: Deployment
metadata:
  name: checkout
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxUnavailable: 0 }
  selector:
    matchLabels: { app: checkout }
  template:
    metadata:
      labels: { app: checkout }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile: { type: RuntimeDefault }
        fsGroup: 1654
      volumes:
        - { name: socket, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
      initContainers:
        - name: ccr
          image: localhost/ccr
          command: [ccr-sidecar]
          restartPolicy: Always
          startupProbe:
            httpGet: { path: /ready, port: 9090 }
            periodSeconds: 1
            failureThreshold: 120
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /live, port: 9090 }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: 9090 }
            periodSeconds: 2
            timeoutSeconds: 5
          env:
            - { name: CCR_SOCKET, value: /run/ccr/ccr.sock }
            - { name: Sidecar__Health, value: "http://*:9090" }
            - { name: Ccr__Application, value: checkout }
            - name: Ccr__Databases__orders__Connection
              valueFrom:
                secretKeyRef: { name: shop-databases, key: ConnectionStrings__orders }
            - name: Ccr__Databases__stock__Connection
              valueFrom:
                secretKeyRef: { name: shop-databases, key: ConnectionStrings__stock }
          resources:
            requests: { cpu: 200m, memory: 256Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: socket, mountPath: /run/ccr }
            - { name: tmp, mountPath: /tmp }
      containers:
        - name: checkout
          image: localhost/checkout
          env:
            - { name: CCR_SOCKET, value: /run/ccr/ccr.sock }
          securityContext:
            runAsUser: 1000
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: socket, mountPath: /run/ccr }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: checkout-databases
spec:
  podSelector:
    matchExpressions:
      - { key: app, operator: In, values: [orders-db, stock-db] }
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: checkout }
      ports:
        - port: postgres
