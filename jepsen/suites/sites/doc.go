// Package sites runs two fleets, or a fleet and an outside source, on a network that delays and cuts the link between them.
// Clients write to both sites all the time, and their records are compared with every server. The flag -long adds the figures.
package sites
