# An agent on each node. It uses the network of the node, so members outside of Kubernetes can reach it. Pods ask it
# over DNS, through the Service tidings-dns. Its HTTP API is for programs on the node only.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: tidings
spec:
  selector:
    matchLabels:
      app: tidings
  template:
    metadata:
      labels:
        app: tidings
        tidings: member
    spec:
      hostNetwork: true
      # Without this, pods with the network of the node cannot look up tidings-seeds.
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      # The drain takes at most 5 s (TIDINGS_DRAIN_TIMEOUT).
      terminationGracePeriodSeconds: 30
      tolerations:
        - operator: Exists
      # The kubelet creates the data directory for root, and the image of tidings has no chown.
      initContainers:
        - name: data-owner
          image: docker.io/library/busybox:1.37
          command: [chown, "65532:65532", /var/lib/tidings]
          resources:
            requests:
              cpu: 20m
            limits:
              memory: 32Mi
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [CHOWN]
          volumeMounts:
            - name: data
              mountPath: /var/lib/tidings
      containers:
        - name: tidings
          image: tidings:0.3.0
          command: [/usr/bin/tidings, node]
          env:
            - name: TIDINGS_DEFAULT_OUTPUT
              value: quiet
            - name: TIDINGS_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: NODE_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: TIDINGS_KEY
              valueFrom:
                secretKeyRef:
                  name: tidings-key
                  key: key
            - name: TIDINGS_CLUSTER
              value: demo
            - name: TIDINGS_BIND
              value: 0.0.0.0:7900
            - name: TIDINGS_ADVERTISE
              value: env:NODE_IP
            - name: TIDINGS_JOIN
              value: dns:tidings-seeds:7900
            - name: TIDINGS_DATA_DIR
              value: /var/lib/tidings
            - name: TIDINGS_HTTP
              value: 127.0.0.1:8500
            # IPv4 and IPv6. If the kernel has no IPv6 at all, use 0.0.0.0:8600.
            - name: TIDINGS_DNS
              value: "[::]:8600"
          ports:
            - name: gossip
              containerPort: 7900
              protocol: UDP
            - name: gossip-tcp
              containerPort: 7900
            - name: dns
              containerPort: 8600
              protocol: UDP
            - name: dns-tcp
              containerPort: 8600
          # The agent answers over HTTP when it has joined. If no member answers for 30 s, it ends and is started again.
          startupProbe:
            httpGet:
              host: 127.0.0.1
              port: 8500
              path: /readyz
            periodSeconds: 1
            failureThreshold: 60
          readinessProbe:
            httpGet:
              host: 127.0.0.1
              port: 8500
              path: /readyz
            periodSeconds: 5
          # Not /readyz: it fails while the node is cut off from the others, and a restart does not help against that.
          livenessProbe:
            httpGet:
              host: 127.0.0.1
              port: 8500
              path: /livez
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
            limits:
              memory: 256Mi
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: data
              mountPath: /var/lib/tidings
      volumes:
        # Registrations must outlive the pod, which each upgrade replaces.
        - name: data
          hostPath:
            path: /var/lib/tidings-daemonset
            type: DirectoryOrCreate
---
apiVersion: v1
kind: Service
metadata:
  name: tidings-dns
spec:
  selector:
    app: tidings
  ports:
    - name: dns
      port: 53
      targetPort: 8600
      protocol: UDP
    - name: dns-tcp
      port: 53
      targetPort: 8600
