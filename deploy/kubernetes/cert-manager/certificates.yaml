apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: ccr-authority
spec:
  ca: { secretName: ccr-authority }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: shop-ccr
spec:
  secretName: shop-ccr
  dnsNames: [shop]
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: { kind: Issuer, name: ccr-authority }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: billing-ccr
spec:
  secretName: billing-ccr
  dnsNames: [billing]
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: { kind: Issuer, name: ccr-authority }
