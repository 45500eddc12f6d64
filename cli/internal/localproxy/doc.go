// Package localproxy carries a local proxy's status from its HTTP port to zeroctl, which has no identity on such a host.
package localproxy
