# A patch for OpenShift, which gives each namespace a range of user and group IDs, and rejects pods
# that name others. kustomization.yaml turns it on:
#
#   patches:
#   - path: openshift.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  template:
    spec:
      securityContext:
        runAsUser: null
        runAsGroup: null
        fsGroup: null
