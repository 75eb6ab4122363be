# A cluster of three nodes. Any of them takes writes and queries:
# http://quorate:9240 is the URL for Prometheus and Grafana.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: &labels
    app.kubernetes.io/name: quorate
spec:
  selector: *labels
  ports:
  - name: http
    port: 9240
    targetPort: http
---
# The nodes find each other by this name, before they are ready and after their
# addresses have changed.
apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
  labels: &labels
    app.kubernetes.io/name: quorate
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: *labels
  ports:
  - name: peer
    port: 9241
    targetPort: peer
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: &labels
    app.kubernetes.io/name: quorate
spec:
  serviceName: quorate-peers
  replicas: 3
  selector:
    matchLabels: *labels
  # No node is ready before three have found each other, so all must start at once. An
  # update still replaces one after the other.
  podManagementPolicy: Parallel
  # Kubernetes before 1.34 ignores this with Parallel. The preStop hook does not need it.
  minReadySeconds: 30
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The preStop hook takes up to 320 s of it.
      terminationGracePeriodSeconds: 380
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Two nodes on one machine would fail together, and with them the majority.
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: *labels
      topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: *labels
      containers:
      - name: quorate
        image: quorate
        args:
        - --config.file=/etc/quorate/quorate.yml
        - --node.name=$(POD_NAME)
        - --peer.listen=[$(POD_IP)]:9241   # also an IPv6 address
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        ports:
        - name: http
          containerPort: 9240
        - name: peer
          containerPort: 9241
        livenessProbe:
          httpGet:
            path: /-/healthy
            port: http
          timeoutSeconds: 5
          terminationGracePeriodSeconds: 60   # a server that hangs does not answer the hook
        readinessProbe:
          httpGet:
            path: /-/ready
            port: http
          periodSeconds: 5
          timeoutSeconds: 5
        lifecycle:
          preStop:
            # An update may stop this pod while another one is down or still catches up.
            # The hook waits for that one, but cannot prevent the stop. Its delay lasts
            # until the service sends nothing here any more.
            exec:
              command: [quorate, ctl, nodes, ok-to-stop, --wait, --timeout=5m, --delay=5s]
        # The server plans with nine tenths of the limit.
        resources:
          requests:
            cpu: 500m
            memory: 2Gi
          limits:
            memory: 2Gi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: data
          mountPath: /var/lib/quorate
        - name: config
          mountPath: /etc/quorate
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: tmp
        emptyDir: {}
      - name: config
        configMap:
          name: quorate
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 50Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
  labels: &labels
    app.kubernetes.io/name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: *labels
---
# The port between nodes is for the nodes alone.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate
  labels: &labels
    app.kubernetes.io/name: quorate
spec:
  podSelector:
    matchLabels: *labels
  policyTypes: [Ingress]
  ingress:
  - ports:
    - port: http
  - ports:
    - port: peer
    from:
    - podSelector:
        matchLabels: *labels
