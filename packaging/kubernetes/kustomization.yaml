# kubectl apply -k .
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- cluster.yaml
images:
- name: quorate
  newName: quorate   # with your registry: registry.example.com/quorate
  newTag: latest
configMapGenerator:
- name: quorate
  files:
  - quorate.yml
# For an archive, also set its URL in quorate.yml:
# patches:
# - path: archive.yaml
