# A Job creates the passwords and the certificates. The other pods wait for them.
# Each later apply renews the certificates, which are valid for a year.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: secrets
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: secrets
rules:
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames: [database-passwords, shop-databases, billing-databases, ccr-authority, shop-ccr, billing-ccr]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: secrets
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: secrets }
subjects:
  - { kind: ServiceAccount, name: secrets }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: secrets
spec:
  ttlSecondsAfterFinished: 0
  template:
    spec:
      serviceAccountName: secrets
      restartPolicy: OnFailure
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: secrets
          image: localhost/ccr-shop
          args: [secrets, shop, billing]
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
