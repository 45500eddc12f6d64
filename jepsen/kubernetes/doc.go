// Package kubernetes tests the Helm chart on the cluster of .ci/kubernetes.sh, with helm, kubectl and an application's load.
//
// `make kubernetes` runs the tests inside that cluster's namespaces. Anywhere else they skip themselves, so they never reach
// the cluster of a developer's kubeconfig. They run in turn and share one release, which a failed test replaces.
package kubernetes
