# The shop, with certificates that cert-manager issues and renews. The Job still creates their authority.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources:
  - ../shop
  - certificates.yaml
patches:
  - target: { kind: Job, name: secrets }
    patch: '[{ "op": "replace", "path": "/spec/template/spec/containers/0/args", "value": ["secrets"] }]'
