apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: ccr
spec:
  jobLabel: app
  selector:
    matchExpressions:
      - { key: app, operator: In, values: [shop, billing] }
  podMetricsEndpoints:
    - { port: http, path: /metrics }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: prometheus
spec:
  podSelector:
    matchLabels: { app: billing }
  ingress:
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
      ports:
        - port: http
