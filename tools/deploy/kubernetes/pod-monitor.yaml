# For the Prometheus operator. It is not in kustomization.yaml, because a cluster without the operator refuses it.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: dkv
  namespace: dkv
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: dkv }
  podMetricsEndpoints:
    - port: health
