apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namePrefix: stock-
labels:
  - { pairs: { app: stock-db }, includeSelectors: true }
resources:
  - ../postgresql
configMapGenerator:
  - { name: db-init, behavior: merge, files: [databases.sql] }
