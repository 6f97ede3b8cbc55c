# Two agents that import the endpoints of all Services with the label tidings/import=true. Each publishes its own copy,
# so two are enough for a cluster of any size.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: tidings-importer
---
# With TIDINGS_KUBERNETES_NAMESPACE, a Role and a RoleBinding in that namespace are enough.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: tidings-importer
rules:
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: tidings-importer
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: tidings-importer
subjects:
  - kind: ServiceAccount
    name: tidings-importer
    # Change this if you apply the file in another namespace.
    namespace: default
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tidings-importer
spec:
  replicas: 2
  selector:
    matchLabels:
      app: tidings-importer
  template:
    metadata:
      labels:
        app: tidings-importer
        tidings: member
    spec:
      serviceAccountName: tidings-importer
      # The loss of one node should leave one importer.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: tidings-importer
      containers:
        - name: tidings
          image: tidings:0.3.0
          command: [/usr/bin/tidings, node]
          env:
            - name: TIDINGS_DEFAULT_OUTPUT
              value: quiet
            - name: TIDINGS_KUBERNETES
              value: "true"
            - name: TIDINGS_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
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
              value: env:POD_IP
            - name: TIDINGS_JOIN
              value: dns:tidings-seeds:7900
            - name: TIDINGS_DATA_DIR
              value: /var/lib/tidings
            - name: TIDINGS_HTTP
              value: 127.0.0.1:8500
          # Kubernetes cannot send requests to 127.0.0.1 in a pod. The agent answers this command when it has joined.
          startupProbe:
            exec:
              command: [/usr/bin/tidings, members]
            periodSeconds: 1
            failureThreshold: 60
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
            - name: tidings-data
              mountPath: /var/lib/tidings
      volumes:
        - name: tidings-data
          emptyDir: {}
