# For a Prometheus in Kubernetes without the operator. It needs the right to list and watch the pods of the namespace.
scrape_configs:
  - job_name: dkv
    kubernetes_sd_configs:
      - role: pod
        namespaces: { names: [dkv] }
        selectors: [{ role: pod, label: app.kubernetes.io/name=dkv }]
    relabel_configs:
      - { action: keep, source_labels: [__meta_kubernetes_pod_container_port_name], regex: health }
      # The name of a pod stays when its address changes.
      - { source_labels: [__meta_kubernetes_pod_name], target_label: instance }
