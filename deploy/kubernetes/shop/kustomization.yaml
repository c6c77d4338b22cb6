# Replicas of a shop, the service that it calls, and their databases. See docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources:
  - namespace.yaml
  - secrets.yaml
  - orders-db
  - stock-db
  - shop.yaml
  - billing.yaml
  - network-policy.yaml
images:
  - { name: localhost/ccr-shop, newName: localhost/ccr-shop, newTag: dev } # put your registry into newName
