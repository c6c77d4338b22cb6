# The shop, with a program in another language that uses its databases through ccr-sidecar.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources:
  - ../shop
  - checkout.yaml
images:
  - { name: localhost/ccr, newName: localhost/ccr, newTag: dev } # put your registry into newName
  - { name: localhost/checkout, newName: localhost/checkout, newTag: dev } # your program
