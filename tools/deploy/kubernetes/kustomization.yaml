apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The host names in the other files contain this namespace.
namespace: dkv
resources:
  - members.yaml
  - certificates.yaml
images:
  - name: dkv
    # Write here where you have pushed the image.
    newName: dkv
    newTag: 0.5.0
