// Package rebuilds tests clones with real servers, agents and a keeper. Each host has its own network namespace.
//
// The flag -long adds kills and full disks at each phase, MySQL's external donors, and the measurements.
package rebuilds
