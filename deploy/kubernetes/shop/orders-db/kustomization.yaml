apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namePrefix: orders-
labels:
  - { pairs: { app: orders-db }, includeSelectors: true }
resources:
  - ../postgresql
configMapGenerator:
  - { name: db-init, behavior: merge, files: [databases.sql] }
