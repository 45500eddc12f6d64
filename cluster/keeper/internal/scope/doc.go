// Package scope limits what a caller with a certificate may name: an agent only its host group, a proxy only its cluster, and an op-0
// connection only its sections. Package access has already decided whether the role may send the request at all.
package scope
