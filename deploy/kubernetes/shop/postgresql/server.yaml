apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db
spec:
  serviceName: db
  selector: {}
  template:
    spec:
      serviceAccountName: db
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # With the claim's UID, the outbox can tell a restart at a new address from a clone.
        - name: volume-id
          image: localhost/ccr-shop
          args: [volume-id, data-$(POD), /run/volume/uid]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: run, mountPath: /run/volume, subPath: volume }
      containers:
        - name: postgres
          image: docker.io/library/postgres:17
          command:
            - sh
            - -c
            - >-
              exec docker-entrypoint.sh postgres -c max_connections=500 -c max_prepared_transactions=500
              -c "ccr.volume=$$(cat /run/volume/uid)"
          env:
            - { name: PGDATA, value: /var/lib/postgresql/data/cluster }
          envFrom:
            - secretRef: { name: database-passwords }
          ports:
            - { name: postgres, containerPort: 5432 }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 1Gi }
          readinessProbe:
            exec:
              command: [pg_isready, --host=127.0.0.1, --username=postgres]
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, kill -INT 1] # on SIGTERM, PostgreSQL would wait for all its clients
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: data, mountPath: /var/lib/postgresql/data }
            - { name: init, mountPath: /docker-entrypoint-initdb.d }
            - { name: run, mountPath: /run/volume, subPath: volume }
            - { name: run, mountPath: /var/run/postgresql, subPath: socket }
            - { name: run, mountPath: /tmp, subPath: tmp }
      volumes:
        - name: init
          configMap: { name: db-init }
        - name: run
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
  name: db
spec:
  ports:
    - { name: postgres, port: 5432, targetPort: postgres }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: db
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: db
rules:
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: db
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: db }
subjects:
  - { kind: ServiceAccount, name: db }
