# A patch that gives the nodes the keys of an archive's bucket. kustomization.yaml turns it on.
# The keys stay in a Secret, which you create first:
#
#   kubectl create secret generic quorate-archive --from-file=bucket.yml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  template:
    spec:
      containers:
      - name: quorate
        volumeMounts:
        - name: archive
          mountPath: /etc/quorate-archive
          readOnly: true
      volumes:
      - name: archive
        secret:
          secretName: quorate-archive
          defaultMode: 288   # 0440: root, and the server by fsGroup
