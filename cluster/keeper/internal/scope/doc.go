// Package scope keeps a caller with a certificate to what is its own: an agent to its host group, a proxy to its cluster,
// and an op-0 connection to its sections. Package access has decided before whether the role may send the request at all.
package scope
