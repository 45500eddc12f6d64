// Package containers makes and keeps the secrets of a fleet that runs in containers, and carries out the chart's rollouts.
//
// There are two sets of files. "fleet" has the join files, two identities, zero's passwords, the servers' CA and their flavour.
// "app" has what an application needs to connect. A set is a Kubernetes Secret or a directory. It is created whole, and never changed.
package containers
