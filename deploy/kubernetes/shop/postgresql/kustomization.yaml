# One PostgreSQL server without a standby. orders-db and stock-db each add their databases to it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - server.yaml
configMapGenerator:
  - name: db-init
    files: [tables.psql]
