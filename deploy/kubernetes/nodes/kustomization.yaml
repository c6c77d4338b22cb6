# Standalone nodes. They need the Secret ccr-tls first. See docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - nodes.yaml
images:
  - { name: localhost/ccr, newName: localhost/ccr, newTag: dev } # put your registry into newName
