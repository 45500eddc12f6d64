// Package hosts has the commands that install and remove hosts: "zeroctl setup", "join", "invite", "leave" and
// "containers". Packages cli/internal/setup and cli/internal/containers do the work.
package hosts
