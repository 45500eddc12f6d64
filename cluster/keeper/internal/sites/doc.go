// Package sites ties a host group to a second fleet or to an outside source, and moves the right to write between them.
// DESIGN.md gives the reasons.
package sites
