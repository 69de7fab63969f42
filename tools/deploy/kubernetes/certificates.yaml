# Members and clients have separate authorities, so that a client cannot act as a member.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: dkv-self-signed
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: dkv-member-ca
spec:
  secretName: dkv-member-ca
  commonName: dkv-member-ca
  isCA: true
  duration: 87600h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: dkv-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: dkv-member-ca
spec:
  ca: { secretName: dkv-member-ca }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: dkv-client-ca
spec:
  secretName: dkv-client-ca
  commonName: dkv-client-ca
  isCA: true
  duration: 87600h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: dkv-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: dkv-client-ca
spec:
  ca: { secretName: dkv-client-ca }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: dkv-peer
spec:
  secretName: dkv-peer
  commonName: dkv-peer
  dnsNames: ["*.members.dkv.svc"]
  usages: [digital signature, server auth, client auth]
  duration: 2160h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: { name: dkv-member-ca }
---
# The client port. The name localhost is for kubectl port-forward.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: dkv-server
spec:
  secretName: dkv-server
  commonName: dkv-server
  dnsNames: ["*.members.dkv.svc", client.dkv.svc, localhost]
  usages: [digital signature, server auth]
  duration: 2160h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: { name: dkv-client-ca }
---
# The operator, and the container that adds members. The common name is the user.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: dkv-root
spec:
  secretName: dkv-root
  commonName: root
  usages: [digital signature, client auth]
  duration: 2160h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: { name: dkv-client-ca }
