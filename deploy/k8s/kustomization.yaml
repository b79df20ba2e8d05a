# kubectl apply --kustomize deploy/k8s
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: wn
resources:
  - namespace.yaml
  - anchor.yaml
  - relay.yaml
  - worker.yaml
  - disruption.yaml
  - network.yaml
images:
  - name: wn
    newName: registry.example/wn
    newTag: 0.11.0
