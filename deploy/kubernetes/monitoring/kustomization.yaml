# The shop, with objects for the Prometheus Operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources:
  - ../shop
  - pod-monitor.yaml
  - rules.yaml
