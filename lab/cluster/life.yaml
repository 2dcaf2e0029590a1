# IMAGE and WORKER are replaced; see life.go.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: life, namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: extension-apiserver-authentication-reader}
subjects: [{kind: ServiceAccount, name: default, namespace: default}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: client}
spec:
  selector: {matchLabels: {life: client}}
  template:
    metadata: {labels: {life: client}}
    spec:
      nodeName: WORKER
      dnsPolicy: Default
      tolerations: [{operator: Exists}]
      containers: [{name: client, image: "IMAGE", imagePullPolicy: Never, args: [client]}]
---
# In the worker's network, because the lab has no routes to the pods of another node.
apiVersion: apps/v1
kind: Deployment
metadata: {name: aggregated}
spec:
  selector: {matchLabels: {life: aggregated}}
  strategy: {type: Recreate}
  template:
    metadata: {labels: {life: aggregated}}
    spec:
      nodeName: WORKER
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers: [{name: aggregated, image: "IMAGE", imagePullPolicy: Never, args: [server]}]
---
apiVersion: v1
kind: Service
metadata: {name: aggregated}
spec:
  clusterIP: 10.96.0.100
  selector: {life: aggregated}
  ports: [{name: https, port: 443, targetPort: 8443}]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.life.certbook}
spec:
  group: life.certbook
  version: v1
  groupPriorityMinimum: 1000
  versionPriority: 10
  insecureSkipTLSVerify: true
  service: {name: aggregated, namespace: default}
