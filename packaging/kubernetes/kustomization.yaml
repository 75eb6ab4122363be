# kubectl apply -k .
# Over a cluster without tokens, first read "Close an open cluster" in docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- cluster.yaml
- secrets.yaml # creates the tokens, in the Secret quorate-tokens
- guard.yaml   # needs cluster-wide rights
# Begin with three pods, and scale out here. Run scale-in.sh before you lower the count.
replicas:
- name: quorate
  count: 3
images:
- name: quorate
  newName: quorate   # with your registry: registry.example.com/quorate
  newTag: 0.7.0
configMapGenerator:
- name: quorate
  files:
  - quorate.yml
# For rules:
# - name: quorate-rules
#   behavior: merge
#   files:
#   - rules.yml
# On OpenShift, add openshift.yaml to the patches.
# For an archive, also set its URL in quorate.yml:
# patches:
# - path: archive.yaml
