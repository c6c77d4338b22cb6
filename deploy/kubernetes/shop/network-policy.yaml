apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ccr
spec:
  podSelector: &replicas
    matchExpressions:
      - { key: app, operator: In, values: [shop, billing] }
  ingress:
    - from:
        - podSelector: *replicas
      ports:
        - port: http
        - port: ccr-manager
        - port: ccr-forward
        - { port: 7402, endPort: 7419 } # the managers of slots that a replica has taken over
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: customers
spec:
  podSelector:
    matchLabels: { app: shop }
  ingress:
    - ports:
        - port: http
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: databases
spec:
  podSelector:
    matchExpressions:
      - { key: app, operator: In, values: [orders-db, stock-db] }
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - { key: app, operator: In, values: [shop, billing, ccrctl] }
      ports:
        - port: postgres
